"""All Chinese text uses the terms of one list, `consensus_lab/language/zh/terms.toml`."""

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path

import polib
import pytest

from tests.language.sentences.catalogues import FOLDER

ROOT = Path(__file__).resolve().parents[3]
TERMS = tomllib.loads((FOLDER / "zh" / "terms.toml").read_text("utf-8"))
TEXTS = {
    "pages": ("site/zh/*.md", "site/zh/*.txt", "site/map.yml", "README*.md"),  # the search knows all spellings
    "lessons": ("site/lessons/*.zh.md", "lessons/README.zh.md", "lessons/*/*.zh.md"),
    "lectures": ("consensus_lab/**/teaching/lectures/zh/*.lecture", "consensus_lab/**/teaching/card.zh.txt"),
    "catalogues": ("consensus_lab/language/zh/*.po", "consensus_lab/**/teaching/zh.po"),
}
HAN = "[\u4e00-\u9fff]"
CODE = re.compile(r"`[^`]*`|\{[^{}]*\}|\]\([^)]*\)|^\*\[[^]]*\]")
"""Code, a placeholder, the address of a link, and the English word of a line of the glossary."""
LATIN = "|".join(term["use"] for term in TERMS.values() if term["use"].isascii())
CRAMPED = re.compile(rf"{HAN}(?:{LATIN})|(?:{LATIN}){HAN}")
DOUBLED = re.compile(rf"({LATIN})\**（\1）", re.IGNORECASE)


def faults(line: str) -> list[str]:
    """What is wrong with the terms of one line."""
    if not re.search(HAN, line):
        return []
    prose = CODE.sub(lambda code: code[0] if re.search(HAN, code[0]) else "…", line)
    found = [f"{each[0]}: put a space between Latin and Chinese" for each in CRAMPED.finditer(prose)]
    found += [f"{each[0]}: once is enough" for each in DOUBLED.finditer(prose)]
    for english, term in TERMS.items():
        rest = re.sub("|".join(term["unless"]), "…", prose) if "unless" in term else prose
        for word in re.finditer("|".join(term["avoid"]), rest):
            found.append(f"{rest[max(0, word.start() - 8) : word.end() + 8]}: for '{english}' write {term['use']}")
    return found


def lines_of(file: Path) -> Iterator[tuple[int, str]]:
    if file.suffix == ".po":
        return ((entry.linenum, entry.msgstr) for entry in polib.pofile(str(file)))
    return enumerate(file.read_text("utf-8").splitlines(), start=1)


@pytest.mark.parametrize("kind", TEXTS)
def test_the_chinese_uses_the_terms_of_the_list(kind):
    files = sorted(file for pattern in TEXTS[kind] for file in ROOT.glob(pattern))
    assert [pattern for pattern in TEXTS[kind] if not any(ROOT.glob(pattern))] == [], "these patterns match no file"
    found = [
        f"{file.relative_to(ROOT)}:{number}: {fault}"
        for file in files
        for number, line in lines_of(file)
        for fault in faults(line)
    ]
    assert not found, "\n".join(["see consensus_lab/language/zh/terms.toml", *found])


@pytest.mark.parametrize(
    "line",
    [
        "领导者崩溃了",
        "服务器回答客户端",
        "回答丢了，这是个问题",
        "等一个 quorum",
        "运行你的做法",
        "新Leader",
        "新 Leader（leader）",
        "c1 在 watch 它",
        "有权限",
        "排在第二",
    ],
)
def test_a_word_to_avoid_is_found(line):
    assert len(faults(line)) == 1


@pytest.mark.parametrize(
    "line",
    [
        "请回答下面的问题",
        "多数派（Quorum）",
        "调用 `is_quorum` 和 `quorum`",
        "{quorum} 相交",
        "常见的做法",
        "新 Leader 上任",
        "注册一个 Watcher（watch）",
        "没有权限",
    ],
)
def test_another_sense_of_it_is_allowed(line):
    assert faults(line) == []
