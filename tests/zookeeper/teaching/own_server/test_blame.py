"""Which of a learner's rules a run names after a harm."""

import pytest

from consensus_lab.zookeeper.teaching.own_server.blame import disclaimer, suspects_among
from consensus_lab.zookeeper.teaching.own_server.written import WrittenRule

VERDICTS = {"good": "passed", "new": "untested", "bad": "failed"}
RULES = [WrittenRule(name, "06_zab", "Mine", "exercise.py", verdict) for name, verdict in VERDICTS.items()]


@pytest.mark.parametrize(
    ("called", "guard", "suspects"),
    [
        ("good new bad", "", "bad new"),
        ("good new bad", "new", "new"),
        ("good new bad", "good", "bad new"),
        ("good", "good", "good"),
        ("good new", "bad", "new"),
        ("good", "bad", ""),
    ],
)
def test_only_a_rule_that_was_called_is_a_suspect(called: str, guard: str, suspects: str) -> None:
    assert [rule.name for rule in suspects_among(RULES, called.split(), guard)] == suspects.split()


def test_a_run_vouches_only_for_rules_that_have_passed() -> None:
    assert disclaimer(RULES).endswith("their tests: bad, new.")
    assert disclaimer(RULES, most_names=1).endswith("their tests: bad, and 1 more.")
    assert disclaimer(RULES[:1]) == ""
