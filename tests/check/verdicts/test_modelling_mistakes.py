"""Honest mistakes in a model of an election that can have two leaders. None of them may get a green verdict."""

import linecache

import pytest
from click.testing import CliRunner

from consensus_lab.check import Falsified, NotProved, explore
from consensus_lab.cli import main
from consensus_lab.plugins.catalogue import protocols
from consensus_lab.scenarios.targets import cast_of

MODEL = """
from dataclasses import dataclass
from consensus_lab.kernel import Cast, Process, invariant, message, upon

@message
class Stand: pass
@message
class Ask: pass
@message
class Vote: pass
@message
class Won: pass

@dataclass
class Voter(Process):
    peers: tuple[str, ...]
    office: str = "follower"
    votes: int = 0
    crowned: bool = False

    def restore(self, record):
        pass

    @upon(Stand)
    def stand(self, stand, ctx):
        ctx.broadcast(self.peers, Ask())

    @upon(Ask)
    def vote(self, ask, ctx):
        ctx.reply(Vote())  # VOTE

    @upon(Vote)
    def count(self, vote, ctx):
        self.votes += 1
        if self.votes >= 1:
            self.office = "leader"
            ctx.force(Won())
            ctx.decide("leader")

@invariant("ONE", "at most one node leads")
def one(view):
    leaders = {me for me, p in view.processes.items() if p.office == "leader"}
    if len(leaders) > 1:
        return "two nodes lead"

def cast():
    nodes = {"a": Voter(("b",)), "b": Voter(("a",))}
    return Cast("vote", nodes, requests=(("a", Stand()), ("b", Stand())), invariants=(one,))
"""
LEADERS = '{me for me, p in view.processes.items() if p.office == "leader"}'
AS_A_LIST = {LEADERS: f"[{LEADERS[1:-1]}]"}
DECIDERS = {LEADERS: "{each.node for each in view.decisions}"}
WRITERS = {LEADERS: "{me for me in 'ab' if view.journal(me)}"}
RETURN = 'return "two nodes lead"'
ON_A_TIMER = {
    "    @upon(Stand)": "    @upon(Stand)\n    def wait(self, _, ctx): ctx.set_timer(Won(), 1)\n    @upon(Won)"
}
REPAIR = {  # both ask a third node, which has one vote
    "ctx.reply(Vote())": "if not self.votes: self.votes = 1; ctx.force(Ask()); ctx.reply(Vote())",
    "record):\n        pass": "record):\n        self.votes = 1",
    '"a": Voter(("b",)), "b": Voter(("a",))': '"a": Voter(("c",)), "b": Voter(("c",)), "c": Voter(())',
}
BOOL = "the claim returns a bool"
SMALL = {
    "replicated-commit": "--cast servers=1,clients=1 --timeouts 1",
    "three-phase-commit": "--timeouts 0",
    "voting": "--timeouts 0",
    "paxos": "--timeouts 0 --cast proposers=1",
    "multi-paxos": "--timeouts 0 --cast servers=1",
    "zab": "--timeouts 2 --cast servers=1",
}
MISTAKES = {
    "the claim lacks its return": ({RETURN: '"two nodes lead"'}, "can only return None"),
    "so does one that is called CLAIM": ({RETURN: '"two"', '"ONE"': '"CLAIM"'}, "can only return None"),
    "the claim prints its witness": ({RETURN: 'print("two"); return None'}, "can only return None"),
    "only an inner function returns": ({RETURN: 'def witness(): return "two"'}, "can only return None"),
    "a helper lacks its return": ({RETURN: 'return witness()\ndef witness(): "two"'}, "can only return None"),
    BOOL: ({RETURN: "return False\n    return True"}, "the check returned True"),
    "nobody decides": (DECIDERS | {'ctx.decide("leader")': "pass"}, "no node ever decided"),
    "nobody writes": (WRITERS | {"ctx.force(Won())": "pass"}, "no node ever wrote"),
    "no requests": ({'(("a", Stand()), ("b", Stand()))': "()"}, "no rule ran"),
    "requests of the wrong kind": ({", Stand())": ", Won())"}, "no rule ran"),
    "a rule without upon": ({"    @upon(Vote)\n": ""}, "office never changed"),
    "a rule upon the wrong message": ({"@upon(Ask)": "@upon(Won)"}, "office never changed"),
    "an answer that is never sent": ({"ctx.reply(Vote())": "Vote()"}, "office never changed"),
    "a local variable for a field": ({'self.office = "leader"': 'office = "leader"'}, "office never changed"),
    "a comparison for an assignment": ({'self.office = "leader"': 'self.office == "leader"'}, "office never changed"),
    "a quorum that is too large": ({"self.votes >= 1": "self.votes >= 2"}, "office never changed"),
    "nodes without peers": ({'("b",)': "()", '("a",)': "()"}, "office never changed"),
    "the claim reads a field that no rule sets": ({'p.office == "leader"': "p.crowned"}, "crowned never changed"),
    "the claim reads the first processes": ({"view.processes": "view.cast.processes"}, "reads nothing that a rule"),
    "the claim misspells a field": ({'p.office == "leader"': 'getattr(p, "ofice", 0)'}, "reads nothing that a rule"),
    "an assignment after a return": (
        {"        if self.votes >= 1:": "        if self.votes >= 1:\n            return"},
        "never changed",
    ),
    "the claim waits for a fault": ({"    leaders =": "    if view.undisturbed: return\n    leaders ="}, "no fault"),
    "the bound lets no timer fire": (ON_A_TIMER, "office never changed"),
}
ENUM = {"@message\nclass Stand": "import enum\nOffice = enum.Enum('Office', 'LEADER')\n@message\nclass Stand"}
WARNED = {  # a right claim can look the same, so these are proved, but with a warning
    "the claim misspells a value": ({'p.office == "leader"': 'p.office == "Leader"'}, "compares with 'Leader'"),
    "an enum for a text": (
        ENUM | {'p.office == "leader"': "p.office is Office.LEADER"},
        "compares with <Office.LEADER",
    ),
    "the claim misspells a decision": (
        {LEADERS: '{each.node for each in view.decisions if each.value == "Leader"}'},
        "compares with 'Leader'",
    ),
    "the claim looks for a record among the decisions": (
        {LEADERS: "{each.node for each in view.decisions if isinstance(each.value, Won)}"},
        "compares with Won",
    ),
    "the claim compares a decision with its class": (
        {LEADERS: "{each.node for each in view.decisions if each.value == Won}", 'decide("leader")': "decide(Won())"},
        "compares with class Won",
    ),
    "one of two fields is never set": ({'p.office == "leader"': "p.votes and p.crowned"}, "crowned never changed"),
    "a decision that never comes is a condition": (
        {"len(leaders) > 1": "len(leaders) > 1 and view.decisions", 'ctx.decide("leader")': "pass"},
        "no node ever decided",
    ),
    "the claim tests a decision for its value": (
        {LEADERS: "{each.node for each in view.decisions if isinstance(each, str)}"},
        "the count in `len(leaders) > 1` in line 43 was never above 0",
    ),
    "the claim takes addresses for processes": (
        {LEADERS: "[p for p in view.processes if isinstance(p, Voter) and p.votes] + [*view.decisions][:0]"},
        "the test `p.votes` in line 42 was never reached",
    ),
    "a default hides a wrong field": (
        {LEADERS: 'sorted({getattr(each, "who", None) for each in view.decisions})'},
        "never counted anything but these values: None",
    ),
    "the claim is off by one": (
        {"len(leaders) > 1": "len(leaders) > 2"},
        "never counted anything but these values: 'a', 'b'",
    ),
    "only one node stands": ({', ("b", Stand())': ","}, "never counted anything but these values: 'a'"),
    "so does one in a list": (AS_A_LIST | {', ("b", Stand())': ","}, "never counted anything but these values: 'a'"),
    "a list is off by one": (
        AS_A_LIST | {"len(leaders) > 1": "len(leaders) > 2"},
        "anything but these values: 'a', 'b'",
    ),
    "a sum that stays at zero": ({"len(leaders) > 1": "sum(me == 'A' for me in leaders) >= 2"}, "never above 0"),
    "the claim misspells two nodes": ({"len(leaders) > 1": "'A' in leaders and 'B' in leaders"}, "never reached"),
    "a pair that never forms": ({"len(leaders) > 1": "any(x == 'A' and x for x in leaders)"}, "never reached"),
    "a return inside the loop": ({"    if len(": "    for me in leaders: return\n    if len("}, "loop short"),
    "a set that each turn of the loop empties": (
        {"if len(leaders) > 1:": "for me in leaders:\n      seen = set(); seen.add(me)\n      if len(seen) > 1:"},
        "`seen` is emptied on each iteration",
    ),
    "a helper is off by one": (
        {"len(leaders) > 1": "many(leaders)", "def cast": "def many(nodes): return len(nodes) > 2\ndef cast"},
        "never counted anything but these values: 'a', 'b'",
    ),
    "a lambda is off by one": (
        {"@invariant(": "one = invariant(", "\ndef one(view):": f"(lambda view: 'two' if len({LEADERS}) > 2 else None)"}
        | {"\n    leaders =": "\ndef unused(view):\n    leaders ="},
        "never counted anything but these values: 'a', 'b'",
    ),
    "the claim swallows an exception": (
        {"    if len(leaders) > 1:": "    try: leaders.sort()\n    except Exception: return\n    if len(leaders) > 1:"},
        "never reached",
    ),
    "the cast does not list a claim": (
        {"def cast": '@invariant("ANY", "")\ndef other(view): return "?" * (len(view.decisions) < 0) or None\ndef cast'}
        | {"(one,)": "(other,)"},
        "ONE is not checked",
    ),
}


def written(folder, changes):
    text = MODEL
    for old, new in changes.items():
        assert old in text
        text = text.replace(old, new)
    (folder / "vote.py").write_text(text, encoding="utf-8")
    return str(folder / "vote.py")


def checked(path, *options):
    return CliRunner().invoke(main, ["check", path, "--timeouts", "0", *options], color=True)


@pytest.mark.parametrize("mistake", MISTAKES | WARNED)
def test_a_mistake_is_named_and_not_green(tmp_path, mistake):
    changes, said = (MISTAKES | WARNED)[mistake]
    result = checked(written(tmp_path, changes))
    assert said in result.output, result.output
    assert "\x1b[32m" not in result.output
    assert result.exit_code == (0 if mistake in WARNED else 2 if mistake == BOOL else 3)
    assert ("proved" in result.output.partition("\n")[0]) == (mistake in WARNED)


@pytest.mark.parametrize("mistake", ["nobody decides", "a rule without upon", "the claim misspells a field"])
def test_a_crash_does_not_hide_it(tmp_path, mistake):
    assert checked(written(tmp_path, MISTAKES[mistake][0]), "--crashes", "1").exit_code == 3


@pytest.mark.parametrize(
    "claim",
    [
        {'p.office == "leader"': 'type(p) is Voter and p.office == "leader"'},
        {'p.office == "leader"': 'getattr(p, "won", False)', "ctx.force(Won())": "self.won = True"},
        {"    leaders =": "    if len(view.processes) == 3: return\n    leaders ="},
        {LEADERS: "{me for me in 'ab' for record in view.journal(me) if isinstance(record, Won)}"},
        {LEADERS: '{each.node for each in view.chronicle if each.value == "leader"}'},
        {RETURN: 'return witness()\ndef witness(): return "two"'},
        {RETURN: 'return witness(leaders)\ndef witness(nodes): return "many" if len(nodes) > 2 else "two"'},
        {RETURN: 'assert False, "two nodes lead"'},
    ],
)
def test_an_unusual_claim_that_could_fail_is_proved(tmp_path, claim):
    result = checked(written(tmp_path, claim | REPAIR), "--crashes", "1")
    assert result.exit_code == 0, result.output
    assert "ONE may say little" not in result.output


@pytest.mark.long
@pytest.mark.parametrize("name", protocols())
def test_the_protocols_of_the_course_get_no_false_alarm(name):
    options = ["check", name, *SMALL.get(name, "--timeouts 1").split()]
    result = CliRunner().invoke(main, options, color=True)
    assert result.exit_code == 0, result.output
    caveats = [line for line in result.output.splitlines() if "weak:" in line]
    if name == "replicated-commit":
        # These warnings are true: the only cast that is small enough for a proof has one server in each group.
        assert len(caveats) == 2, result.output
        assert "with one server in each group" in result.output
        assert "AGREEMENT had no two servers to compare" in result.output
    else:
        assert caveats == []
        assert "\x1b[32m" in result.output


@pytest.mark.parametrize(
    "claim", [{}, DECIDERS, WRITERS, AS_A_LIST, {LEADERS: "[each.value for each in view.decisions]"}]
)
def test_without_a_mistake_the_bug_is_found_and_its_repair_is_green(tmp_path_factory, claim):
    assert checked(written(tmp_path_factory.mktemp("bug"), claim)).exit_code == 1
    result = checked(written(tmp_path_factory.mktemp("repair"), claim | REPAIR), "--crashes", "1")
    assert result.exit_code == 0
    assert "\x1b[32m" in result.output, result.output


def test_a_claim_that_a_flag_is_never_set_is_proved_with_a_warning(tmp_path):
    result = checked(written(tmp_path, {'p.office == "leader"': "p.crowned", "> 1": "> 0"}))
    assert result.exit_code == 0
    assert "ONE may say little: crowned never changed" in result.output


@pytest.mark.parametrize(
    "body",
    [
        'bad = [each for each in view.decisions if each.node == "c"]\n    if len(bad) > 0:',
        "if len(leaders) > 1:\n        names = [me for me in leaders if me]",
        "for me in leaders:\n      if leaders - {me}:",
        "if len([1 for me in leaders]) > 1:",
        "for term in [1]:\n      seen = set()\n      for me in leaders: seen.add(me)\n      if len(seen) > 1:",
    ],
)
@pytest.mark.parametrize("command", [["check"], ["check", "--symmetry"], ["fuzz", "--seeds", "20"]])
def test_the_test_that_leads_to_the_violation_needs_no_warning(tmp_path, body, command):
    result = CliRunner().invoke(main, [*command, written(tmp_path, REPAIR | {"if len(leaders) > 1:": body})])
    assert result.exit_code == 0, result.output
    assert "ONE may say little" not in result.output


@pytest.mark.parametrize("reads", ["view.decisions", "view.journal('a')"])
def test_a_claim_that_nothing_is_ever_decided_or_written_is_proved_with_a_warning(tmp_path, reads):
    never = {"self.votes >= 1": "self.votes >= 2", LEADERS: reads, "len(leaders) > 1": "leaders"}
    result = checked(written(tmp_path, never))
    assert result.exit_code == 0
    assert "that is fine if the invariant says that this never happens" in result.output
    assert checked(written(tmp_path, never | {"self.votes >= 1": "True"})).exit_code == 1
    assert "allow more faults" in checked(written(tmp_path, MISTAKES["nobody decides"][0])).output


@pytest.mark.parametrize("mistake", ["a local variable for a field", "the cast does not list a claim"])
@pytest.mark.parametrize("workers", ["1", pytest.param("2", marks=pytest.mark.long)])
def test_fuzz_warns_of_a_claim_that_it_could_not_refute(tmp_path, mistake, workers):
    path = written(tmp_path, (MISTAKES | WARNED)[mistake][0])
    assert "weak:     ONE" in CliRunner().invoke(main, ["fuzz", path, "--seeds", "9", "--workers", workers]).output


def test_fuzz_watches_goals_too(tmp_path):
    path = written(tmp_path, WARNED["the claim takes addresses for processes"][0] | {"invariants=": "eventually="})
    assert "ONE may say little" in CliRunner().invoke(main, ["fuzz", path, "--seeds", "9"]).output


@pytest.mark.long
def test_fuzz_on_several_processes_gives_no_false_alarm(tmp_path):
    result = CliRunner().invoke(main, ["fuzz", written(tmp_path, REPAIR), "--seeds", "20", "--workers", "2"])
    assert "20 seeds survived" in result.output
    assert "weak:     ONE" not in result.output


def test_a_file_that_has_changed_does_not_replace_the_claim(tmp_path):
    cast = cast_of(written(tmp_path, {}))
    written(tmp_path, {"len(leaders) > 1": "len(leaders) > 100"})
    linecache.checkcache()
    with pytest.raises(Falsified):
        explore(cast).always()


def test_python_and_fuzz_say_so_too(tmp_path):
    path = written(tmp_path, MISTAKES["the claim lacks its return"][0])
    with pytest.raises(NotProved, match="can only return None"):
        explore(cast_of(path)).always()
    assert "can only return None" in CliRunner().invoke(main, ["fuzz", path, "--seeds", "5"]).output


def test_a_predicate_is_not_proved_if_no_rule_ran(tmp_path):
    with pytest.raises(NotProved, match="no rule ran"):
        explore(cast_of(written(tmp_path, MISTAKES["no requests"][0]))).always(lambda view: not view.decisions)


def test_a_bool_is_invalid_input_for_fuzz(tmp_path):
    assert CliRunner().invoke(main, ["fuzz", written(tmp_path, MISTAKES["the claim returns a bool"][0])]).exit_code == 2


@pytest.mark.parametrize(
    ("end", "said"),
    [("yield 'two'", "a generator"), ("pass\n    return []", "[]"), ("return 'two'\n    return ''", "''")],
)
def test_a_generator_or_an_empty_answer_is_invalid_input_and_refutes_no_right_model(tmp_path, end, said):
    result = checked(written(tmp_path, REPAIR | {RETURN: end}))
    assert (result.exit_code, f"the check returned {said}: " in result.output) == (2, True)


def test_a_field_for_an_alarm_is_such_a_flag(tmp_path):
    alarm = {"crowned: bool = False": "crowned: str | None = None", 'p.office == "leader"': "p.crowned", "> 1": "> 0"}
    assert checked(written(tmp_path, alarm)).exit_code == 0


def test_an_election_in_which_no_timer_may_fire_is_not_proved():
    result = checked("election")
    assert result.exit_code == 3
    assert "ONE could not fail: state never changed" in result.output


def test_a_goal_that_holds_from_the_start_is_not_proved():
    result = CliRunner().invoke(main, ["check", "two-phase-commit", "--eventually", "not p1 decided"])
    assert (result.exit_code, "GOAL could not fail: it holds before the first step" in result.output) == (3, True)


def test_a_goal_that_lacks_its_return_is_not_proved(tmp_path):
    cast = cast_of(written(tmp_path, MISTAKES["the claim lacks its return"][0]))
    for question in (explore(cast).eventually, explore(cast).quiescent):
        with pytest.raises(NotProved, match="can only return None"):
            question(cast.invariants[0])


@pytest.mark.long
@pytest.mark.parametrize(
    ("mistake", "code"),
    [("the claim lacks its return", 3), ("nobody decides", 3), ("the claim misspells a value", 0), (BOOL, 2)],
)
def test_a_sweep_and_its_json_say_so_too(tmp_path, mistake, code):
    changes, said = (MISTAKES | WARNED)[mistake]
    report = tmp_path / "sweep.json"
    words = ["sweep", "bounds", written(tmp_path, changes), "--workers", "1", "--json", str(report)]
    result = CliRunner().invoke(main, words)
    assert result.exit_code == code, result.output
    assert said in result.output
    assert code == 2 or said in report.read_text(encoding="utf-8")


def test_a_clock_in_a_class_that_the_cast_does_not_use_is_no_reason_to_refuse(tmp_path):
    other = "class Other(Voter):\n    @upon(Won)\n    def won(self, won, ctx): self.votes = ctx.now\n@invariant"
    assert checked(written(tmp_path, REPAIR | {"@invariant": other})).exit_code == 0
    assert checked(written(tmp_path, {"@invariant": other, '"b": Voter': '"b": Other'})).exit_code == 2
