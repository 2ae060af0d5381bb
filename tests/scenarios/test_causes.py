"""The causes of a step: what it needed, and nothing else."""

from collections import Counter

from consensus_lab.scenarios.causes import Causes
from consensus_lab.scenarios.scenario import load_scenario


def causes_in(name: str) -> Causes:
    performance = load_scenario(name).perform()
    return Causes(performance.start, performance.trace)


def test_a_refusal_is_caused_by_the_higher_promise_and_the_refused_request() -> None:
    causes = causes_in("paxos/duel")
    refusal = next(number for number, step in enumerate(causes.steps, 1) if step.refusal)
    choices = [str(causes.steps[number - 1].choice).partition("(")[0] for number in causes.of(refusal)]
    assert "deliver p1 -> a1 Accept" in choices
    assert "deliver p2 -> a1 Prepare" in choices
    assert "deliver p2 -> a3 Prepare" not in choices, "that another acceptor promised has nothing to do with it"


def test_a_commit_is_caused_by_every_vote() -> None:
    causes = causes_in("two-phase-commit/commits")
    decision = causes.last_change("p1", "lock", len(causes.steps))
    choices = [str(causes.steps[number - 1].choice) for number in causes.of(decision)]
    assert {"deliver p1 -> coordinator Yes(T1)", "deliver p2 -> coordinator Yes(T1)"} <= set(choices)
    assert not any("Ack" in choice for choice in choices)


def test_a_cause_comes_before_its_effect_in_every_protocol() -> None:
    for name in ("three-phase-commit/commits", "multi-paxos/normal", "zab/commit-survives"):
        causes = causes_in(name)
        last = len(causes.steps)
        assert causes.of(last)[-1] == last
        assert all(cause < effect for effect, direct in causes.direct.items() for cause in direct)


def test_no_step_is_searched_twice_for_a_change_of_the_same_field(monkeypatch) -> None:
    """Otherwise the answer for a run of thousands of steps takes minutes."""
    searched: Counter[tuple[str, str, int]] = Counter()
    changed = Causes._changed

    def counting(self: Causes, node: str, field: str, number: int) -> bool:
        searched[node, field, number] += 1
        return changed(self, node, field, number)

    monkeypatch.setattr(Causes, "_changed", counting)
    causes = causes_in("multi-paxos/normal")
    causes.of(len(causes.steps))
    assert set(searched.values()) == {1}
