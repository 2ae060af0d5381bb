"""A sweep asks everything once, however it is cut, by whomever it is done, and whoever dies meanwhile."""

import json
import multiprocessing
import os
import signal
from collections.abc import Iterable, Iterator
from pathlib import Path

import pytest

from consensus_lab.course.sweep import Batch, Done, Lost, Pool, Serial, Sweep, Tally, Work
from consensus_lab.course.sweep.engines import TRIES
from consensus_lab.course.sweep.kinds import common_row, perform
from consensus_lab.course.sweep.report import as_csv, as_json, report_lines
from consensus_lab.course.sweep.sweep import MIN_BATCH_SECONDS, TARGET_BATCH_SECONDS, batch_size
from consensus_lab.course.sweep.work import BatchResult

SEEDS = Work("seeds", common_row("two-phase-commit", "participants=2"))
DEADLY = """\
import os
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator

class Deadly(Coordinator):
    def count_vote(self, yes, ctx):
        os._exit(1)
"""
ENDLESS = """\
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator

class Endless(Coordinator):
    def count_vote(self, yes, ctx):
        while True:
            pass
"""
HASTY = """\
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import Commit

class Hasty(Coordinator):
    def count_vote(self, yes, ctx):
        self.conclude(Commit(yes.tx), ctx)
"""


def of_class(tmp_path: Path, text: str, name: str) -> Work:
    file = tmp_path / "mine.py"
    file.write_text(text)
    work = Work("seeds", common_row(f"{file}:{name}", ""))
    file.unlink()  # whoever does the work has been sent its text
    return work


# -- how it is cut -----------------------------------------------------------------------------------------------------


class Timed:
    """An engine that only notes its batches. Each item takes a millisecond."""

    def __init__(self) -> None:
        self.taken: list[tuple[int, ...]] = []

    def map_batches(self, work: Work, batches: Iterable[Batch]) -> Iterator[BatchResult]:
        for batch in batches:
            self.taken.append(batch.items)
            yield Done(batch, Tally(done=len(batch.items), seconds=0.001 * len(batch.items)))


def test_the_first_batch_is_of_one_and_later_ones_are_worth_handing_out() -> None:
    Sweep(SEEDS, engine := Timed()).run(range(1_000))
    first, second, *_ = engine.taken
    assert first == (0,)
    assert len(second) * 0.001 >= MIN_BATCH_SECONDS
    assert len(second) == round(TARGET_BATCH_SECONDS / 0.001)


@pytest.mark.parametrize(("seconds", "size"), [(5.0, 1), (0.0, 10_000), (1e-9, 10_000)])
def test_a_batch_has_an_item_at_least_and_not_too_many(seconds: float, size: int) -> None:
    assert batch_size(Tally(done=1, seconds=seconds)) == size


def test_every_item_is_in_exactly_one_batch() -> None:
    Sweep(SEEDS, engine := Timed()).run(range(250))
    assert [item for items in engine.taken for item in items] == list(range(250))


# -- what is asked -----------------------------------------------------------------------------------------------------


def test_seeds_that_refute_a_claim_are_named_in_order(tmp_path: Path) -> None:
    sweep = Sweep(of_class(tmp_path, HASTY, "Hasty"), Serial()).run(range(1, 31), batch=7)
    assert sweep.tally.done == 30
    assert 0 < sweep.tally.counters["refuted"] == len(sweep.tally.failures) < 30
    assert "This violates AC" in sweep.tally.failures[0]["what"]
    assert sweep.complete


def test_an_error_in_a_rule_is_reported_with_its_file(tmp_path: Path) -> None:
    raising = HASTY.replace("self.conclude(Commit(yes.tx), ctx)", "raise ValueError('oh')")
    failures = Sweep(of_class(tmp_path, raising, "Hasty"), Serial()).run(range(1, 11)).tally.failures
    assert failures[0]["what"].endswith(f"oh ({tmp_path / 'mine.py'}, line 6)")


def test_bounds_are_proved_or_not_and_a_limit_never_passes(monkeypatch: pytest.MonkeyPatch) -> None:
    # Otherwise the advice would depend on how much memory the earlier tests have left in this process.
    monkeypatch.setattr("consensus_lab.check.engine.memory.machine_memory", lambda: None)
    work = Work("bounds", common_row("two-phase-commit", "participants=1") | {"states": 300, "seconds": 60})
    sweep = Sweep(work, Serial()).run([{"crashes": 0}, {"crashes": 2}])
    assert sweep.tally.counters["proved"] == 1
    (failure,) = sweep.tally.failures
    assert failure["item"] == "crashes 2"
    assert failure["what"] == "not falsified within this budget, and not proved; to search further, use --states 1500"


def test_every_known_wrong_answer_is_killed_by_its_story() -> None:
    names = ["CommitsAtTheFirstYes", "ForgetsTheLock"]
    work = Work("mutants", {"protocol": "two-phase-commit", "search": False})
    assert Sweep(work, Serial()).run(names).tally.counters == {"killed": 2}


def test_a_wrong_answer_that_the_bound_does_not_show_survives() -> None:
    bound = {"crashes": 0, "losses": 0, "states": 10_000, "seconds": 60}
    work = Work("mutants", {"protocol": "two-phase-commit", "search": True} | bound)
    (failure,) = Sweep(work, Serial()).run(["ForgetsTheLock"]).tally.failures
    assert failure["what"].startswith("survived: ")
    assert "limit" not in failure["what"]


def test_a_survivor_of_an_unfinished_search_is_marked() -> None:
    bound = {"crashes": 0, "losses": 0, "states": 5, "seconds": 60}
    work = Work("mutants", {"protocol": "two-phase-commit", "search": True} | bound)
    (failure,) = Sweep(work, Serial()).run(["ForgetsTheLock"]).tally.failures
    assert failure["what"].endswith("(the search stopped at a limit)")


def test_an_error_in_one_item_does_not_stop_the_others() -> None:
    work = Work("mutants", {"protocol": "two-phase-commit", "search": False})
    told_of = Tally.of_json(perform(work.kind, work.common, ["Nobody", "ForgetsTheLock"]))
    assert told_of.done == 2
    assert told_of.failures == [{"item": "Nobody", "what": "StopIteration: "}]


# -- who does it -------------------------------------------------------------------------------------------------------


@pytest.mark.long
def test_a_pool_finds_the_same_as_one_process_even_if_a_worker_is_killed(tmp_path: Path) -> None:
    killed = []

    def kill_one(sweep: Sweep) -> None:
        if not killed:
            killed.append(multiprocessing.active_children()[0])
            os.kill(killed[0].pid, signal.SIGKILL)

    work = of_class(tmp_path, HASTY, "Hasty")
    alone = Sweep(work, Serial()).run(range(1, 41))
    sweep = Sweep(work, Pool(2)).run(range(1, 41), batch=2, tell=kill_one)
    assert killed
    assert sweep.complete
    assert sweep.tally.done == 40
    assert sweep.batches == 20
    assert sweep.tally.counters == alone.tally.counters
    assert json.loads(as_json(sweep))["failures"] == json.loads(as_json(alone))["failures"]
    assert not multiprocessing.active_children()


@pytest.mark.soak_only(ci_runs="test_a_pool_finds_the_same_as_one_process_even_if_a_worker_is_killed")
def test_a_batch_that_kills_its_worker_every_time_is_given_up_and_named(tmp_path: Path) -> None:
    sweep = Sweep(of_class(tmp_path, DEADLY, "Deadly"), Pool(1)).run(range(1, 11), batch=10)
    names = [f"seed {seed}" for seed in range(1, 11)]
    assert sweep.lost == [{"batch": 1, "items": names, "why": f"it killed its worker {TRIES} times"}]
    assert not sweep.complete
    assert f"  not done: {', '.join(names)}: it killed its worker 3 times" in list(report_lines(sweep))


class Interrupted(Serial):
    """Ctrl-C comes after the first batch."""

    def map_batches(self, work: Work, batches: Iterable[Batch]) -> Iterator[BatchResult]:
        yield next(iter(super().map_batches(work, batches)))
        raise KeyboardInterrupt


def test_an_interrupt_keeps_the_results_so_far() -> None:
    sweep = Sweep(SEEDS, Interrupted()).run(range(1, 9), batch=3)
    assert (sweep.tally.done, sweep.complete) == (3, False)
    assert list(report_lines(sweep))[-1] == "  interrupted: these figures do not include unfinished checks"


def test_an_interrupt_does_not_wait_for_running_batches(tmp_path: Path) -> None:
    def seeds() -> Iterator[int]:
        yield 1
        raise KeyboardInterrupt

    sweep = Sweep(of_class(tmp_path, ENDLESS, "Endless"), Pool(1)).run(seeds(), batch=1)
    assert (sweep.interrupted, sweep.complete, sweep.tally.done) == (True, False, 0)
    assert multiprocessing.active_children() == []


# -- what is said ------------------------------------------------------------------------------------------------------


def finished() -> Sweep:
    sweep = Sweep(SEEDS, Serial())
    failures = [{"item": f"seed {n}", "what": "AC1 fell", "steps": 9} for n in (10, 9)]
    sweep._add_result(Done(Batch(1, (9, 10, 11)), Tally(3, 0.5, failures=failures)))
    sweep._add_result(Lost(Batch(2, (12,)), "it killed its worker 3 times"))
    return sweep


def test_failures_are_listed_in_order_of_the_items() -> None:
    assert [line for line in report_lines(finished()) if "fell" in line] == [
        "  seed 9   AC1 fell",
        "  seed 10  AC1 fell",
    ]
    assert as_csv(finished()) == "item,what\nseed 9,AC1 fell\nseed 10,AC1 fell\n"


def test_a_report_mentions_unfinished_checks() -> None:
    report = json.loads(as_json(finished()))
    assert (report["format"], report["complete"], report["done"]) == ("consensus-lab-sweep", False, 3)
    assert report["lost"] == [{"batch": 2, "items": ["seed 12"], "why": "it killed its worker 3 times"}]
