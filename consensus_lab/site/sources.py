"""Where the pages are: `site/` in a checkout, and a copy inside the package where a wheel was installed."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any

from consensus_lab.scenarios.user_files import BadInput

PACKAGE = Path(__file__).resolve().parents[1]
REPOSITORY = PACKAGE.parent
SOURCES = PACKAGE / "_site" if (PACKAGE / "_site").is_dir() else REPOSITORY / "site"


# -- errors ------------------------------------------------------------------------------------------------------------
# The one error of a build, as a sentence.


class BuildFailed(BadInput):
    """The site cannot be built: what is wrong, on which page and line, and what is allowed."""


# -- front matter ------------------------------------------------------------------------------------------------------
# The head of a page: lines of YAML between two lines of dashes, which mkdocs and the build read.

FRONT = re.compile(r"---\n(.*?)\n---\n", re.DOTALL)


def metadata_of(text: str) -> dict[str, Any]:
    """What the head of a page says; nothing if it has none."""
    import yaml  # mkdocs brings it: without the extra `site`, the build says what to install

    front = FRONT.match(text)
    return (yaml.safe_load(front[1]) or {}) if front else {}


def body_of(text: str) -> str:
    """The page without its head."""
    return FRONT.sub("", text, count=1)


def with_entry(text: str, key: str, value: object) -> str:
    """The page with one more line in its head, if the head does not say this yet."""
    front = FRONT.match(text)
    if front and re.search(rf"^{key}:", front[1], re.MULTILINE):
        return text
    line = f"{key}: {json.dumps(value, ensure_ascii=False)}"
    return f"---\n{front[1]}\n{line}\n---\n{text[front.end() :]}" if front else f"---\n{line}\n---\n\n{text}"
