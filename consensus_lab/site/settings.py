"""Where the site will be published, where its sources are edited, and where they are cloned from.

The pages themselves work anywhere, also as files. Only three things need the public address: the sitemap, the canonical
link of each page, and the page that a server sends when there is none, which may stand at any depth.
"""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from urllib.parse import urlsplit

from consensus_lab.site.publishing.repository import public_address
from consensus_lab.site.sources import BuildFailed


@dataclass(frozen=True)
class Addresses:
    """`site` is the folder in which index.html will be. `edit` stands before a path in the repository."""

    site: str = ""
    edit: str = ""
    repository: str = ""

    def __post_init__(self) -> None:
        for name in ("site", "edit"):
            object.__setattr__(self, name, _folder(getattr(self, name)))
        if self.repository and not public_address(self.repository):
            raise BuildFailed("the address of the repository is written like https://example.org/consensus-lab.git")
        object.__setattr__(self, "repository", public_address(self.repository))

    def configure(self, config: str) -> str:
        """The configuration of mkdocs with these addresses."""
        if self.edit:  # the theme adds the path in the repository, which each page has in its head
            config = re.sub(r"^extra:\n", lambda _: f"extra:\n  edit: {json.dumps(self.edit)}\n", config, flags=re.M)
        if page := self.repository.removesuffix(".git"):  # not `repo_url`, for which each page would call GitHub
            config += f'copyright: <a href="{page}">{page.partition("://")[2]}</a>\n'
        return f"{config.rstrip()}\nsite_url: {json.dumps(self.site)}\n" if self.site else config


def _folder(address: str) -> str:
    """The address with a slash at its end. Raises BuildFailed for one that no browser could open."""
    if not address:
        return ""
    try:
        parts = urlsplit(address)
        fit = parts.scheme in ("http", "https") and bool(parts.hostname) and not parts.query and not parts.fragment
    except ValueError:  # a bracket that is not closed, for example
        fit = False
    if not fit or re.search(r"\s", address):
        raise BuildFailed(f"{address!r} is no address of a folder; write it like https://example.org/course/")
    return address.rstrip("/") + "/"


ANYWHERE = Addresses()
