"""The address of the repository, for the lines that install the package. The pages have a placeholder in its place."""

import json
import re
import subprocess
from contextlib import suppress
from importlib.metadata import PackageNotFoundError, distribution
from pathlib import Path

from consensus_lab.site.sources import REPOSITORY

PLACEHOLDER = "YOUR-HOST/consensus-lab.git"
EXPLANATION = re.compile(rf"^.*`{re.escape(PLACEHOLDER)}`.*\n", re.MULTILINE)
"""The line of a page that tells the reader to replace the placeholder."""
WEB = re.compile(r"(?P<scheme>https?)://(?:[^/]*@)?(?P<host>[\w.-]+(?::\d+)?)/(?P<path>[\w.~%/-]+)")
"""Matches a remote such as https://user:token@example.org/group/project.git. No group captures the credentials."""
SSH = re.compile(r"(?P<url>ssh://)?[\w.-]+@(?P<host>[\w-]+\.[\w.-]+)(?(url)(?::\d+)?/|:/?)(?P<path>[\w.~%/-]+)")
"""Matches a remote such as git@example.org:group/project.git, or ssh://git@example.org:22/group/project.git."""


def public_address(remote: str) -> str:
    """Return the address at which anybody can clone this remote, or "" if it has none, like a folder on this machine.

    A remote may hold a user's name and token, which must not get onto a page. Readers paste the result into a shell, so
    it has only characters that mean nothing there.
    """
    match = WEB.fullmatch(remote.strip()) or SSH.fullmatch(remote.strip())
    if match is None:
        return ""
    scheme = match.groupdict().get("scheme", "https")  # An SSH remote is published with HTTPS.
    return f"{scheme}://{match['host']}/{match['path'].rstrip('/')}"


def known_address(checkout: Path = REPOSITORY) -> str:
    """Return where this checkout was cloned from, or where pip fetched this package, or "" if that is not known."""
    with suppress(OSError, PackageNotFoundError, ValueError):
        if (checkout / ".git").exists():
            command = ["git", "-C", str(checkout), "config", "--get", "remote.origin.url"]
            result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
            return public_address(result.stdout)
        # pip records in this file where it installed a package from.
        origin = json.loads(distribution("consensus-lab").read_text("direct_url.json") or "{}")
        if "vcs_info" in origin:
            return public_address(origin["url"])
    return ""


def with_address(page: str, address: str) -> str:
    """Return a page with the address, if there is one, in its install lines."""
    if not address or PLACEHOLDER not in page:
        return page
    without_explanation = EXPLANATION.sub("", page)
    return without_explanation.replace(f"https://{PLACEHOLDER}", address)
