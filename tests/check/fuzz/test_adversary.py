"""The adversary: its runs are real, and the same seed gives the same search."""

from functools import cache
from itertools import islice
from pathlib import Path

import pytest

from consensus_lab.check.fuzz import Campaign, Mix, Schedule, Stalled
from consensus_lab.check.fuzz.adversary import GuidedSearch
from consensus_lab.check.fuzz.duel import Duel
from consensus_lab.check.fuzz.features import LONGER
from consensus_lab.check.fuzz.plots import Directed
from consensus_lab.check.fuzz.relay import Relay
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.kernel import Invariant
from consensus_lab.kernel.notation import MOST_FILLED, parse, render
from consensus_lab.protocols.replicated_log import cast
from consensus_lab.protocols.replicated_log.client import Burst
from consensus_lab.sim import World
from consensus_lab.user_code.user_modules import load_module


@cache
def design(name: str):
    return load_module(find_lesson("log").folder / f"{name}.py").Server if name else None


def ask(server, number, below):
    return [("c1", Burst(server, (1, 1, 1, 2, 3)[below(5)]))]


def edited(log: str, right: str, wrong: str, folder: Path, servers: int = 3, clients: int = 1):
    """A cast of one of the right logs of the benchmarks, with one change."""
    text = (Path(__file__).parents[2] / "tools" / "bench" / "right_logs" / f"{log}.py").read_text("utf-8")
    assert right in text
    (file := folder / "wrong.py").write_text(text.replace(right, wrong), "utf-8")
    return cast(servers, clients, commands=0, server=load_module(file).Server)


def spied(played, seen: list):
    """The cast with an invariant that always fails, so that every run of a search is a suspect."""
    return played.claiming(Invariant("NEVER", "", lambda view: seen.append(list(view.decisions)) or "never"))


@pytest.mark.parametrize(
    ("name", "kind"),
    [("", GuidedSearch), ("solution", GuidedSearch), ("solution_raft", GuidedSearch), ("", Relay), ("solution", Duel)],
)
def test_a_world_and_a_run_repeat_every_step_of_the_search(name: str, kind: type[GuidedSearch], first_seed: int):
    played, seen = cast(3, 1, commands=0, compact_every=2, server=design(name)), []
    for suspect in islice(kind(spied(played, seen), ask, first_seed).suspects(10**6), 0, 24, 4):
        world, repeated = World.of(played), []
        for choice, at in suspect.picks:
            assert choice.earliest(world) <= at, "no timer fires early"
            world = world.step(choice, at).world

        def plot(director, picks=suspect.picks, repeated=repeated):
            yield from director.follow(picks, ())
            repeated += director.run.chronicle

        schedule = Directed("", "", (Mix(),), minority_down=False, plot=plot)
        assert Campaign(played, (), schedule=schedule).run([1]) is None
        assert list(world.decisions) == seen[-1] == repeated


def test_the_same_seed_gives_the_same_runs():
    played = spied(cast(3, 1, commands=0, server=design("solution_raft")), [])
    first, again, other = (
        [each.picks for each in GuidedSearch(played, ask, seed).suspects(1_000)] for seed in (1, 1, 2)
    )
    assert first == again != other


def test_a_large_command_has_a_short_text_that_can_be_read_back():
    command = b"a1".ljust(600_000, b".")
    assert render(command) == "b'a1' + b'.' * 599998"
    assert parse(render(command), {}) == command
    with pytest.raises(ValueError, match="cannot read"):
        parse(f"(b'' + b'.' * {MOST_FILLED}, b'' + b'.' * 1)", {})


@pytest.mark.soak(in_ci=["grant"], covering="a stale reply in a log with terms; the test of the relay covers ballots")
@pytest.mark.parametrize(
    ("log", "check", "without"),
    [
        ("paxos", "accepted.ballot == self.ballot and ", ""),
        ("paxos", "if promise.ballot == self.ballot:", "if True:"),
        ("pre_vote", "not grant.is_trial and grant.term == self.term:", "not grant.is_trial:"),
    ],
    ids=["vote", "promise", "grant"],
)
def test_it_finds_an_old_reply_that_is_taken_for_a_new_one(log: str, check: str, without: str, tmp_path: Path):
    search = GuidedSearch(edited(log, check, without, tmp_path), ask, 1)
    assert any(not each.is_stall for each in search.suspects(1_000_000))


@pytest.mark.long
@pytest.mark.parametrize(
    ("entries", "size", "burst"),
    [(1, 10**7, (1, 0)), (20, 10**7, (20, 0)), (1000, 500_000, (1, 600_000))],
    ids=["one entry", "by count", "by bytes"],
)
@pytest.mark.parametrize("has_rule", [True, False], ids=["right", "wrong"])
def test_a_relay_finds_figure_8_whatever_limits_a_message(entries, size, burst, has_rule: bool, first_seed: int):
    class Raft(design("solution_raft")):
        most_entries, most_bytes = entries, size

        def may_commit(self, index):
            return super().may_commit(index) if has_rule else self.is_majority(self.holders_of(index))

    played = cast(3, 1, commands=0, server=Raft)
    relay = Relay(played, lambda server, *_: [("c1", Burst(server, *burst))], first_seed)
    assert any(relay.suspects(3_000 if has_rule else 60_000)) != has_rule


@pytest.mark.soak(in_ci=["ballot used twice"], covering="a mistake that shows only after a crash")
@pytest.mark.parametrize(
    ("log", "servers", "right", "wrong"),
    [
        ("paxos", 3, "self.save(Prepare(self.ballot, self.delivered), ctx)", "pass"),
        ("viewstamped", 3, "if offer.view == self.view and not", "if self.primary() == self.me and not"),
        ("paxos", 5, "@upon(Decisions, when=State.FOLLOWING)", "@upon(Decisions)"),
        ("viewstamped", 5, "self.leads and ok.view == self.view:", "self.leads:"),
    ],
    ids=["ballot used twice", "log of an earlier view change", "leader learns", "old acknowledgement"],
)
def test_a_relay_finds_a_run_in_which_the_logs_differ(log: str, servers: int, right: str, wrong: str, tmp_path: Path):
    played = edited(log, right, wrong, tmp_path, servers)
    world = World.of(played)
    for choice, at in next(Relay(played, ask, 1).suspects(200_000)).picks:
        world = world.step(choice, at).world
    assert [each.name for each in played.invariants if each.refute(world)] == ["SameLog"]


SAVES_ITS_VOTE, RAISES_ITS_PROMISE = "self.save(Term(self.term, ctx.sender), ctx)", "self.promised = record.ballot"


@pytest.mark.long
@pytest.mark.parametrize(
    ("log", "servers", "right", "wrong"),
    [
        ("pre_vote", 3, SAVES_ITS_VOTE, "self.vote = ctx.sender"),
        ("paxos", 5, RAISES_ITS_PROMISE, f"{RAISES_ITS_PROMISE} if isinstance(record, Prepare) else self.promised"),
    ],
    ids=["vote not on disk", "vote is no promise"],
)
def test_a_duel_finds_what_a_server_in_two_majorities_forgets(log, servers, right, wrong, tmp_path, first_seed: int):
    played = edited(log, right, wrong, tmp_path, servers)
    world = World.of(played)
    for choice, at in next(Duel(played, ask, first_seed).suspects(60_000)).picks:
        world = world.step(choice, at).world
    assert [each.name for each in played.invariants if each.refute(world)] == ["SameLog"]


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_a_blackout_outlasts_a_back_off_without_a_cap_although_clients_retry(seed: int, tmp_path: Path):
    played = edited("paxos", "0.4, 0.8)", "0.4 * 1.5 ** self.ballot[0], 0.8 * 1.5 ** self.ballot[0])", tmp_path, 3, 8)
    assert isinstance(Campaign(played, (), schedule=Schedule("", "", (Mix.of("blackout"),))).run([seed]).error, Stalled)


FOLLOWS = "self.become(State.FOLLOWER, ctx, ctx.sender)"
CLEARS_ITS_VOTE = f"{FOLLOWS}; self.vote = None"


@pytest.mark.long
@pytest.mark.parametrize(("rule", "times"), [(FOLLOWS, 1), (CLEARS_ITS_VOTE, LONGER)], ids=["right", "wrong"])
def test_only_a_sign_makes_the_search_last_longer(rule: str, times: int, tmp_path: Path):
    search = GuidedSearch(edited("pre_vote", FOLLOWS, rule, tmp_path), ask, 1)
    list(search.suspects(3_000))
    assert search.steps // 3_000 == times


@pytest.mark.long
def test_it_lets_elections_overlap_until_a_cleared_vote_is_given_again(tmp_path: Path):
    search = GuidedSearch(edited("pre_vote", FOLLOWS, CLEARS_ITS_VOTE, tmp_path), ask, 1)
    assert any(not each.is_stall for each in search.suspects(300_000))
