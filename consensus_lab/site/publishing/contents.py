"""What goes into one build of the site: its sources, a teacher's additions, and the addresses that its pages name."""

import json
import re
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from consensus_lab.site.publishing.repository import public_address
from consensus_lab.site.sources import SOURCES, BuildFailed

# -- addresses ---------------------------------------------------------------------------------------------------------
# The pages themselves work anywhere, even when opened as files. Only the sitemap and the canonical link of each page
# need the public address. The 404 page uses it too, and otherwise has to search for the site (`not_found.py`).


@dataclass(frozen=True)
class Addresses:
    """The web addresses that a build writes into the pages. Each may be empty. Raises BuildFailed for a bad one."""

    site: str = ""  # the folder in which index.html will be published
    edit: str = ""  # followed by the path of a file in the repository, it opens that file for editing
    repository: str = ""  # where readers clone the repository from

    def __post_init__(self) -> None:
        # The class is frozen, so only `object.__setattr__` can store the normalized addresses.
        object.__setattr__(self, "site", _folder_address(self.site))
        object.__setattr__(self, "edit", _folder_address(self.edit))
        repository = public_address(self.repository)
        if self.repository and not repository:
            raise BuildFailed("the address of the repository is written like https://example.org/consensus-lab.git")
        object.__setattr__(self, "repository", repository)

    def configure(self, config: str) -> str:
        """Return the text of mkdocs.yml with these addresses added."""
        if self.edit:
            # The theme appends the page's path in the repository, which each page has in its front matter.
            extra_section = f"extra:\n  edit: {json.dumps(self.edit)}\n"
            # With a function as the replacement, `re.sub` does not interpret backslashes in it.
            config = re.sub(r"^extra:\n", lambda _: extra_section, config, flags=re.MULTILINE)
        repository_page = self.repository.removesuffix(".git")
        if repository_page:
            # The link goes into the footer. With the setting `repo_url`, each page would send a request to GitHub.
            without_scheme = repository_page.partition("://")[2]
            config += f'copyright: <a href="{repository_page}">{without_scheme}</a>\n'
        if self.site:
            config = f"{config.rstrip()}\nsite_url: {json.dumps(self.site)}\n"
        return config


def _folder_address(address: str) -> str:
    """Return the address with a slash at its end. Raises BuildFailed for one that no browser could open."""
    if not address:
        return ""
    try:
        parts = urlsplit(address)
        is_web_address = parts.scheme in ("http", "https") and bool(parts.hostname)
        is_folder = is_web_address and not parts.query and not parts.fragment
    except ValueError:  # for example, for a bracket that is not closed
        is_folder = False
    if not is_folder or re.search(r"\s", address):
        raise BuildFailed(f"{address!r} is not the address of a folder; write it like https://example.org/course/")
    return address.rstrip("/") + "/"


ANYWHERE = Addresses()
"""No addresses at all, for a site whose place of publication is not known."""


# -- the contents ------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Contents:
    """Describes a site with plain values, so that the description can be sent to a worker process."""

    sources: Path = SOURCES
    addresses: Addresses = ANYWHERE
    lessons: tuple[Path, ...] = ()  # the folders of a teacher's lessons
    lectures: tuple[str, ...] = ()  # the files of a teacher's lectures
    only: tuple[str, ...] = ()  # If this names any pages, all others are reduced to a title.
    published: tuple[str, ...] = ()  # the names of the lessons whose solutions the teacher has asked to publish
