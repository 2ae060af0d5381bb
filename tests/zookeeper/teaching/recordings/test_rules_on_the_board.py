"""The live board runs a learner's rules, but only those that it is given, and it survives their failures."""

import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code import time_limit
from consensus_lab.zookeeper.teaching.recordings.following import Following
from consensus_lab.zookeeper.teaching.recordings.recording import read_line
from consensus_lab.zookeeper.teaching.recordings.znodes import LOST, KnownTree, Znode, board_of
from tests.zookeeper.teaching.visit.visitor import commit_rule

PIZZA = Path(__file__).with_name("pizza")
FAILING_RULES = {
    "raises": "return self.outstandng",
    "exits": "raise SystemExit",
    "loops": "while True: pass",
    "catches": "while True:\n            try:\n                while True: zxid = zxid\n            except: pass",
}


def commits_on(following: Following) -> int:
    steps = list(following.news())
    while following.lags():
        steps += following.news()
    assert sys.gettrace() is None
    return len(steps[-1].world.decisions)


@pytest.mark.parametrize("kind", FAILING_RULES)
def test_a_rule_that_fails_on_the_feeds_thread_is_named_once(kind: str, tmp_path: Path, monkeypatch) -> None:
    following = Following(PIZZA, commit_rule(tmp_path, FAILING_RULES[kind]).peer_classes())
    monkeypatch.setattr(time_limit, "PATIENCE", 0.05)
    with ThreadPoolExecutor() as executor:
        commits = executor.submit(commits_on, following).result()
    (warning,) = following.warnings
    assert "Your may_commit failed on the board" in warning
    assert f"mine.py, line {7 if kind == 'catches' else 5})" in warning
    assert commits == commits_on(Following(PIZZA)) > 0


def test_a_recording_cannot_name_code() -> None:
    with pytest.raises(BadInput, match="this is no recorded event"):
        read_line('[1, "peer", "mine.py:Mine"]', "heard.jsonl, line 2")


def test_a_lost_change_leaves_the_old_data_with_a_mark_until_the_next_write() -> None:
    tree = KnownTree({"/a": Znode("'old'", 0, None)}, total=1).after([(1, (LOST, "/a", "", 0))])
    assert board_of({}, tree).beside.items["/", "a"].detail == "'old' (a write is lost)"
    tree = tree.after([(1, ("set", "/a", "'new'", 1))])
    assert board_of({}, tree).beside.items["/", "a"].detail == "'new' v1"
