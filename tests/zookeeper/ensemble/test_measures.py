"""An ensemble tells its operators the same under the same names, whether its servers are ours or Apache's."""

import re
from pathlib import Path

import pytest

from tests.patience import until
from tests.zookeeper.ensemble.clients import client, need
from tests.zookeeper.ensemble.servers import ensemble
from tests.zookeeper.serve.wire import four_letters

pytestmark = pytest.mark.long

SAME = (
    "server_state", "peer_state", "quorum_size", "learners", "synced_followers", "synced_observers",
    "synced_non_voting_followers", "cnt_election_time", "looking_count", "cnt_unavailable_time",
    "cnt_leader_unavailable_time", "cnt_follower_sync_time", "proposal_count", "commit_count", "last_proposal_size",
    "max_proposal_size", "learner_proposal_received_count", "learner_commit_received_count",
)  # fmt: skip


def told(port: int) -> dict[str, str]:
    """Those words of ``mntr`` that do not depend on the time. A leader's may be missing or 0 at others.

    A server that starts late makes the others elect twice. So of elections it only counts that there were some.
    """
    lines = dict(line.split("\t", 1) for line in four_letters(port, "mntr").splitlines() if "\t" in line)
    found = {name: lines.get(f"zk_{name}", "0") for name in SAME}
    counted = {name: value for name, value in found.items() if value not in ("0", "-1")}
    return {name: "some" if name.startswith(("cnt_", "looking_")) else value for name, value in counted.items()}


def lists_each_session_once(answer: str) -> bool:
    """Apache's `dump` takes no lock, so it can miss or repeat a session that a ping moves to a later expiry."""
    sets = re.search(r"^Session Sets \(\d+\)/\((?P<count>\d+)\):$(?P<rows>.*?)^ephemeral", answer, re.M | re.S)
    return sets is None or sets["rows"].count("\n\t") == int(sets["count"])


def consistent_answer(port: int, word: str) -> str:
    answers = []

    def ask_again() -> bool:
        answers.append(four_letters(port, word))
        return lists_each_session_once(answers[-1])

    until(ask_again)
    return answers[-1]


def layout(port: int, word: str) -> str:
    """An answer without the version, dates and numbers.

    Of the times at which sessions expire only the first stays: how many there are depends on the moment.
    """
    lines = [re.sub(r"at .* 20\d\d", "at DATE", line) for line in consistent_answer(port, word).splitlines()]
    text = re.sub(r"(0x)?-?[0-9a-f]*\d[0-9a-f.]*", "N", "\n".join(line for line in lines if "version" not in line))
    before, expiry, behind = text.partition("N expire at DATE:\n")
    return before + expiry + behind.replace(expiry, "")


def has_applied(port: int, count: int, sessions: int) -> bool:
    """A client hears of its write before every server has applied it, and before the leader has counted its commit."""
    zxid = re.search(r"Zxid: (\w+)", four_letters(port, "srvr"))
    return int(zxid[1], 16) % 2**32 == count and f"zk_global_sessions\t{sessions}" in four_letters(port, "mntr")


def told_by(folder: Path, kinds: str) -> list[dict[str, str]]:
    """What each server tells after the same few writes, the leader last. Any of them may lead."""
    folder.mkdir()
    with ensemble(folder, kinds) as servers:
        with client(servers.clients[1]) as zk:
            for number in range(5):
                zk.create(f"/{number}", b"12345")
        until(lambda: all(has_applied(port, 7, sessions=0) for port in servers.clients.values()))
        counts = {port: told(port) for port in servers.clients.values()}
        with client(servers.clients[1]):
            until(lambda: all(has_applied(port, 8, sessions=1) for port in servers.clients.values()))
            answers = [
                {**count, **{word: layout(port, word) for word in ("srvr", "dump")}} for port, count in counts.items()
            ]
        return sorted(answers, key=lambda each: (each["server_state"] == "leader", each["dump"]))


def test_words_of_a_running_ensemble(tmp_path: Path) -> None:
    need("a")
    for ours, theirs in zip(told_by(tmp_path / "ours", "ooo"), told_by(tmp_path / "theirs", "aaa"), strict=True):
        assert ours == theirs
