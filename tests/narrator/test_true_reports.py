"""Every count, step number and lost message in the report of a failing run is true of that run."""

import re
from dataclasses import dataclass
from itertools import pairwise
from types import SimpleNamespace
from unittest.mock import patch

import pytest

from consensus_lab.check.fuzz.counterexample import Counterexample
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import known_bugs
from consensus_lab.kernel import Address, Process, Recovered, Send, Start, message, upon
from consensus_lab.narrator.events import content_of
from consensus_lab.protocols.atomic_commit import Abort, Begin, Commit
from consensus_lab.sim import Crash, Deliver, Drop, Fire, Recover, Submit
from consensus_lab.user_code.user_modules import load_module
from tests.tools.bench.projects_marks import marked

pytestmark = pytest.mark.long


@message
class Ask:
    pass


@message
class Vote:
    yes: bool


@message
class Late:
    pass


@dataclass
class Forgets(Process):
    """A beginner's two-phase commit, which does nothing after a restart."""

    me: Address
    servers: tuple[Address, ...]
    willing: bool
    yes: frozenset = frozenset()
    voted: bool = False
    verdict: object = None

    @upon(Start)
    def start(self, _, ctx):
        ctx.set_timer(Late(), 5)

    @upon(Begin)
    def begin(self, _, ctx):
        ctx.broadcast(self.servers, Ask())

    @upon(Late)
    def late(self, _, ctx):
        if self.voted and not self.verdict and self.me != self.servers[0]:
            ctx.send(self.whom_to_ask(), Vote(True))
            ctx.set_timer(Late(), 1)
        else:
            self.end(Abort(), ctx)

    def whom_to_ask(self):
        return self.servers[0]

    @upon(Ask)
    def ask(self, _, ctx):
        self.voted = self.willing and not self.verdict
        ctx.force(Vote(self.voted))
        ctx.reply(Vote(self.voted))

    @upon(Vote)
    def vote(self, vote, ctx):
        if self.verdict:
            ctx.reply(self.verdict)
            return
        self.yes |= {ctx.sender}
        if not vote.yes or len(self.yes) == len(self.servers):
            self.end(Commit() if vote.yes else Abort(), ctx)

    @upon(Commit)
    def commit(self, verdict, ctx):
        self.end(verdict, ctx)

    @upon(Abort)
    def abort(self, verdict, ctx):
        self.end(verdict, ctx)

    def end(self, verdict, ctx):
        if not self.verdict:
            self.verdict = verdict
            ctx.force(verdict)
            ctx.decide(verdict)
            ctx.broadcast(self.servers if self.me == self.servers[0] else (), verdict)


class AsksItself(Forgets):
    def whom_to_ask(self):
        return self.me


class AnnouncesOnce(Forgets):
    def restore(self, record):
        setattr(self, *(("voted", record.yes) if isinstance(record, Vote) else ("verdict", record)))

    @upon(Recovered)
    def resume(self, _, ctx):
        ctx.set_timer(Late(), 1)


class CountsEveryVote(Forgets):
    @upon(Vote)
    def vote(self, vote, ctx):
        self.yes |= {ctx.sender}
        ctx.broadcast(() if vote.yes else self.servers, Abort())
        ctx.broadcast(self.servers if len(self.yes) == len(self.servers) else (), Commit())

    def end(self, verdict, ctx):
        ctx.decide(verdict)


@pytest.fixture
def reports(tmp_path, monkeypatch):
    """The runs that are reported during a test, each with its text."""
    monkeypatch.chdir(tmp_path)
    found, lines = [], Counterexample.lines

    def noted(run, room):
        found.append((run, "\n".join(told := lines(run, room))))
        return told

    monkeypatch.setattr(Counterexample, "lines", noted)
    return found


def fail(server, stage, test=""):
    with patch("pytest.mark", SimpleNamespace(points=lambda *_, **__: lambda test: test)):  # only the grader has it
        tests = getattr(load_module(find_lesson("20").folder / "test_exercise.py"), f"Test{stage}")
    chosen = [getattr(tests(), name) for name in vars(tests) if name.startswith("test") and test in name]
    with pytest.raises(Refuted):
        [each(SimpleNamespace(Server=server)) for each in chosen]


def names(text):
    return re.split(r", | and ", re.sub(r"\(.*?\)+(?=,| and |$)", "", text))


def kind(choice):
    return type(content_of(choice)).__name__


def check_counts(run, report):
    calm = [step.choice for step in run.stall.steps[run.stall.since :]] if run.stall else []
    for count, timer, nodes in re.findall(r"([\d,]+) × timer (\w+).* at (.*)", report):
        fired = [it for it in calm if type(it) is Fire and kind(it) == timer and it.node in names(nodes)]
        assert int(count.replace(",", "")) == len(fired), report
    for count, senders, nodes, what in re.findall(r"([\d,]+) × (.*?) → (.*?): (\w+)", report):
        alike = [it for it in calm if type(it) is Deliver and kind(it) == what]
        heard = [it for it in alike if it.sender in names(senders) and it.to in names(nodes)]
        assert int(count.replace(",", "")) == len(heard), report


def check_steps(run, report):
    """Each line is about the step of its number, and each step that the text names has a line."""
    choices = dict(enumerate((step.choice for step in (run.stall.steps if run.stall else run.steps)), 1))
    listed = set()
    for number, text in re.findall(r"^ *►?(\d+)\. (.*)", report, re.MULTILINE):
        choice = choices[number := int(number)]
        listed.add(number)
        if told := re.match(r"(\w+) receives (\w+)[^:]* from a client", text):
            assert (type(choice), choice.to, kind(choice)) == (Submit, *told.groups()), report
        elif told := re.match(r"(\w+) receives (?:its own |an old )*(\w+)", text):
            assert (type(choice), choice.to, kind(choice)) == (Deliver, *told.groups()), report
        elif told := re.match(r"(\w+)'s timer (\w+)", text):
            assert (type(choice), choice.node, kind(choice)) == (Fire, *told.groups()), report
        elif told := re.match(r"✗ (\w+) crashes(?: \(step (\d+)\))? and restarts", text):
            listed.add(crash := int(told[2] or number))
            assert (type(choices[crash]), choices[crash].node, choice) == (Crash, told[1], Recover(told[1])), report
        elif type(choice) is Drop:
            last = int(span[1]) if (span := re.search(rf"\(steps {number} to (\d+)\)", text)) else number
            listed.update(steps := range(number, last + 1))
            assert losses_in(text) == {(kind(choices[at]), choices[at].sender, choices[at].to) for at in steps}, report
    for node, number in re.findall(r"(\w+) has no timer left: it has set none since its crash in step (\d+)", report):
        assert (type(choices[int(number)]), choices[int(number)].node) == (Crash, node), report
    if "steps fit here" not in report:
        assert {int(number) for number in re.findall(r"\b[Ss]tep (\d+)", report.replace("before step", ""))} <= listed
        lost = (at for at, it in choices.items() if type(it) is Drop and at <= len(run.steps))
        assert {at for at in lost if run.steps[at - 1].world.machines[choices[at].to].up} <= listed, report


def losses_in(text):
    found = set()
    for what, senders, nodes in re.findall(r"(?:✗|lost\.) (.*?) from (.*?) to (.*?) (?:is|are)(?= lost)", text):
        for each, sender in ((each, sender) for each in names(what) for sender in names(senders)):
            ends = {"itself": [sender], "themselves": [sender], "each other": {*names(senders)} - {sender}}
            found |= {(each, sender, to) for to in ends.get(nodes, names(nodes))}
    return found


def check_unheard(run, report):
    """No message of that step arrives at another server, however long the run goes on."""
    steps = run.stall.steps if run.stall else run.steps
    for number, what in re.findall(r"(\d+)\. .*\n +✗ (.*) from \w+ reaches no other server", report):
        step = steps[int(number) - 1]
        sends = [it for it in step.asked if type(it) is Send and it.to != step.choice.actor]
        assert {type(it.message).__name__ for it in sends} >= {*names(what)}, report
        for before, later in pairwise(steps):
            if type(later.choice) is Deliver and later.choice.to in {*run.cast.servers} - {step.choice.actor}:
                arrived = later.choice.envelope(before.world)
                left = (*steps[arrived.step].asked, *steps[arrived.step].freed) if arrived.step >= 0 else ()
                assert not any(it is each and it.message is arrived.message for it in sends for each in left), report


def check(reports):
    assert reports
    for run, report in reports:
        check_counts(run, report)
        check_steps(run, report)
        check_unheard(run, report)


@pytest.mark.parametrize(
    ("server", "stage"),
    [(AsksItself, "Loss"), (Forgets, "Crashes"), (AnnouncesOnce, "Crashes"), (CountsEveryVote, "Loss")],
)
def test_reports_on_a_beginners_code_are_true(server, stage, reports, first_seed, amount, monkeypatch):
    for seed in range(first_seed, first_seed + amount(8, soak=60)):
        monkeypatch.setenv("CONSENSUS_LAB_STAGE_SEED", str(seed))
        fail(server, stage, "all_decide_the_same")
    assert len({report for _, report in reports}) > 1
    check(reports)


@pytest.mark.soak(
    in_ci=["20-VotesBeforeItWrites", "20-WaitsForEver", "20-TiresOfAnswering", "20-WaitsForAUsualVote"],
    covering="a crash, a silent stall, a busy stall, and an early timeout",
)
@pytest.mark.parametrize(
    ("lesson", "bug"),
    [(name, bug) for name in ("20", "21") for bug in known_bugs(find_lesson(name)) if bug.stage],
    ids=lambda each: getattr(each, "name", each),
)
def test_reports_on_known_bugs_are_true(lesson, bug, reports):
    if marked(find_lesson(lesson), bug):
        check(reports)


def sends_both(reports):
    fail(CountsEveryVote, "NoFaults", "not_willing")
    report = reports[-1][1]
    assert re.search(r"s1 receives Vote\(False\).*: s1 sends Abort to ", report)
    assert re.search(r"►\d+\. s1 receives .* sends Commit to ", report)
    if earlier := re.search(r"It sends Commit, although it sent Abort in step (\d+)\.", report):
        assert re.search(rf" {earlier[1]}\. s1 .* sends Abort to ", report)
    return bool(earlier)


def test_the_steps_that_send_two_decisions_say_so(reports, monkeypatch):
    """The no comes last, so that one step sends both, or else earlier."""
    is_earlier = set()
    for seed in range(6):
        monkeypatch.setenv("CONSENSUS_LAB_STAGE_SEED", str(seed))
        is_earlier.add(sends_both(reports))
    assert is_earlier == {False, True}


def test_a_decision_that_a_crash_kept_from_being_announced_is_named(reports):
    fail(AnnouncesOnce, "Crashes")
    report = " ".join(reports[-1][1].split())
    crash = re.search(r"►\d+\. ✗ s\d crashes \(step (\d+)\) and restarts", report)[1]
    assert re.search(rf"Its decision \w+ was still waiting for the disk at the crash in step {crash},", report)
    assert "should have set one" not in report


def test_the_fields_at_the_end_of_a_stall_do_not_say_that_all_wait(reports):
    fail(AsksItself, "Loss")
    report = reports[-1][1]
    assert re.search(r"^The servers, [\d.]+ s after the trace ends:$", report, re.MULTILINE)
    assert "…" not in report
