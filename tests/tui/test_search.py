"""The search finds what a textbook's headings name, and the chapter that explains it."""

import pytest

from consensus_lab.language.catalogue import speaking
from consensus_lab.tui.screens.catalogue import Catalogue
from consensus_lab.tui.screens.chapter_terms import term_in


@pytest.mark.parametrize("language", ["en", "zh"])
def test_chinese_headings_find_their_stories(language):
    wanted = {"Leader选举": "election/", "ZAB协议": "zab/", "Paxos算法": "paxos/", "消息广播": "zab/one-write"}
    with speaking(language):
        catalogue = Catalogue("")
        for typed, beginning in wanted.items():
            assert next(name for _, name in catalogue.matches(typed) if name).startswith(beginning)


@pytest.mark.parametrize(
    ("typed", "page"),
    [
        ("数据节点（ZNode）", "tree"),
        ("JavaAPI", "in-practice"),
        ("与Paxos的区别", "side-by-side"),
        ("服务器启动", "disk"),
        ("服务器启动时期的Leader选举", "election"),
        ("服务器地址列表", "inside-the-client"),
        ("发布/订阅", "services"),
    ],
)
def test_the_longest_term_decides_on_the_chapter(typed, page):
    assert term_in(typed).page == page


def test_a_part_of_a_word_is_no_term():
    assert term_in("blocked broadcast") is None


def test_a_term_that_only_a_chapter_has_names_that_chapter():
    [(label, name)] = Catalogue("").matches("ClientCnxn")
    assert name is None
    assert label.startswith("Chapter on the site: Inside the client")
