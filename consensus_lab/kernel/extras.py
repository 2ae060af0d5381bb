"""Says how to install the library that an optional feature needs."""

from __future__ import annotations

import sys
from importlib.util import find_spec

from consensus_lab.language.command_lines import shell_line

NEEDED = {
    "book": "beautifulsoup4>=4.13 pypdf>=6",
    "cluster": "distributed>=2025.1",
    "fast": "numpy>=2",
    "metrics": "prometheus-client>=0.21",
    "site": "jieba>=0.42.1 mkdocs>=1.6,<2 mkdocs-material>=9.6",
    "snappy": "cramjam>=2.8",
    "tls": "cryptography>=42",
    "web": "textual-serve>=1.1.3,<2",
}
"""For extras of pyproject.toml, the libraries without which their feature is refused."""


def install_command(extra: str) -> str:
    """The command that installs the library of this extra, for the Python that is running.

    It names the library, because consensus-lab is not on PyPI, where pip would look for the extra. An environment
    without pip was made by uv.
    """
    pip, uv = [sys.executable, "-m", "pip", "install"], ["uv", "pip", "install", "--python", sys.executable]
    return shell_line([*(pip if find_spec("pip") else uv), *NEEDED[extra].split()])
