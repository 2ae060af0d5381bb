"""What the tests of the chapters on guarantees and recipes share."""

import re
from pathlib import Path

import pytest

from consensus_lab.site.build import SOURCES
from tests.zookeeper.serve.serving import serving

LANGUAGES = ("pages", "zh")


def text_of(page: str, language: str) -> str:
    return (SOURCES / language / f"{page}.md").read_text(encoding="utf-8")


def assert_says(page: str, english: str, chinese: str | None = None) -> None:
    """Both editions of the page have these words, wherever their lines break."""
    for language, words in zip(LANGUAGES, (english, chinese or english), strict=True):
        assert words in " ".join(text_of(page, language).split()), language


def printed_by_example(page: str, language: str, folder: Path, capsys: pytest.CaptureFixture[str]) -> list[str]:
    """The lines that the page's one program for our client prints, against a server of its own."""
    listings = re.findall(r"^```python\n(.*?)^```$", text_of(page, language), re.MULTILINE | re.DOTALL)
    (program,) = [listing for listing in listings if "consensus_lab" in listing]
    with serving(folder) as server:
        capsys.readouterr()
        exec(program.replace("127.0.0.1:2181", f"127.0.0.1:{server.port}"), {})
        return capsys.readouterr().out.splitlines()
