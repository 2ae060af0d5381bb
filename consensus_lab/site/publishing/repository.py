"""The address of the repository, for the lines that install the package. The pages have a placeholder in its place."""

from __future__ import annotations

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
SSH = re.compile(r"(?P<url>ssh://)?[\w.-]+@(?P<host>[\w-]+\.[\w.-]+)(?(url)(?::\d+)?/|:/?)(?P<path>[\w.~%/-]+)")


def public_address(remote: str) -> str:
    """The address at which anybody can clone this remote, or "" if it has none, as a folder on this machine.

    A remote may hold a user's name and token, which must not get onto a page. Readers paste the result into a shell, so
    it has only characters that mean nothing there.
    """
    found = WEB.fullmatch(remote.strip()) or SSH.fullmatch(remote.strip())
    if found is None:
        return ""
    return f"{found.groupdict().get('scheme', 'https')}://{found['host']}/{found['path'].rstrip('/')}"


def known_address(checkout: Path = REPOSITORY) -> str:
    """Where this checkout was cloned from, or where pip has fetched this package; "" if that is not known."""
    with suppress(OSError, PackageNotFoundError, ValueError):
        if (checkout / ".git").exists():
            command = ["git", "-C", str(checkout), "config", "--get", "remote.origin.url"]
            done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
            return public_address(done.stdout)
        origin = json.loads(distribution("consensus-lab").read_text("direct_url.json") or "{}")
        if "vcs_info" in origin:
            return public_address(origin["url"])
    return ""


def fill_in_address(folder: Path, address: str) -> None:
    """Write the address into the install lines of all pages below this folder."""
    for page in folder.rglob("*.md") if address else ():
        text = page.read_text(encoding="utf-8")
        if PLACEHOLDER in text:
            page.write_text(EXPLANATION.sub("", text).replace(f"https://{PLACEHOLDER}", address), encoding="utf-8")
