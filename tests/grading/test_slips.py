"""The usual slips of a beginner are named in the verdict."""

import re
import subprocess
import sys
from dataclasses import dataclass
from types import ModuleType
from typing import ClassVar

import pytest

from consensus_lab.check.engine.freeze import Unfreezable, freeze_message
from consensus_lab.cli.grade_report import report_lines
from consensus_lab.course.steps.methods import with_method
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.promises.missing_calls import add_advice
from consensus_lab.kernel import Context, Process
from consensus_lab.kernel.python_errors import error_text, explained
from consensus_lab.protocols.ping.messages import Request
from tests.grading.failures import first_failure_of
from tests.grading.lessons import UNWRITTEN, started


class Caller:
    server = "server"

    def conclude(self, outcome, ctx): ...


def said_of(code):
    """What follows the sentence about the error of this code."""

    async def children(): ...

    names = children()
    names.close()
    known = {"seats": [], "names": names, "self": Caller(), "ctx": Context("a", "b"), "Request": Request}
    try:
        exec(code, known | {"request": Request("A1"), "booked": frozenset()})
    except Exception as error:
        return explained("It failed.", error).removeprefix("It failed.").strip(), error_text(error)
    pytest.fail("it has raised nothing")


@pytest.mark.parametrize(
    ("code", "advice"),
    [
        ("seats.apend(1)", "Did you mean append?"),
        ("saets", "Did you mean seats?"),
        ("sortde(seats)", "Did you mean sorted?"),
        ("def rule(self): server\nrule(self)", "Did you mean self.server?"),
        ("self.send(1, 2)", "Did you mean ctx.send?"),
        ("ctx.conclude(1)", "Did you mean self.conclude?"),
        ("list(names)", "Is an await missing?"),
        ("names.sort()", "Is an await missing?"),
        ("a, b = names", "Is an await missing?"),
        ("def rule(request): seat\nrule(request)", "Did you mean request.seat?"),
        ("def rule(request): max([1], key=lambda _: seat)\nrule(request)", "Did you mean request.seat?"),
        ("def rule(old, new): seat\nrule(request, request)", "Several objects here have .seat,"),
        ("def rule(): seats += 1\nrule()", "seats is used before"),
        ("None.seat", "is None"),
        ("booked.add(1)", "Use |= or -="),
        ("booked |= 'A1'", "in braces"),
        ("().append(1)", "A tuple cannot be changed"),
        ("request.seat = 1", "cannot be changed"),
        ("self.conclude(1)", "needs ctx"),
        ("Request()", "Request(...) also needs 'seat'"),
        ("Request(1, 2)", "too many arguments"),
        ("type('Ack', (), {})(1)", "write @message above it"),
        ("Request(place=1)", "no parameter called place"),
        ("ctx.sender()", "not a function"),
        ("len(self.conclude)", "Add parentheses"),
        ("request[0]", "with a dot"),
        ("len(request)", "needs a collection"),
        ("booked > 1", "cannot be combined"),
        ("max(request, request)", "Compare one of their fields"),
        ("{seats}", "Use a tuple"),
        ("a, b = seats", "number of variables"),
        ("{}['a']", "The key 'a' does not exist"),
        ("seats[0]", "no item"),
        ("max(seats)", "empty"),
        ("print(1,\u00a02)", "special space character"),
        ("print(1,\u200b2)", "invisible"),
        ("print(“A1”)", 'like the plain "'),
        ("print（1)", "like the plain ("),
        ("1 → 2", "only in a comment"),
        ("if 1:\n        a\n\tb", "tabs and spaces"),
        ("if 1:\na", "four more spaces"),
        ("a\n  b", "indented too far"),
        ("if 1:\n    a\n  b", "no block above"),
        ("print(1", "closing bracket is missing"),
        ("print(1))", "no matching opening bracket"),
        ("print('a)", "closing quote"),
        ("if 1\n  a", "colon"),
        ("if a = 1: b", "== compares"),
        ("return", "not inside a method"),
        ("def rule(): await a", "async def"),
        ("a b", "cannot read"),
    ],
)
def test_an_error_of_python_gets_its_likely_cause_or_its_meaning(code, advice):
    assert advice in said_of(code)[0]


@pytest.mark.parametrize(
    "code",
    [
        "raise AttributeError",
        "raise ValueError('no')",
        "raise NameError",
        "assert seats",
        "A1",
        "seats.quorum",
        "seats.server",
        "def rule(seats): index\nrule(seats)",
        "del request\nrequest",  # only the class Request is similar
    ],
)
def test_nothing_is_guessed_about_other_errors(code):
    assert said_of(code)[0] == ""


@pytest.mark.parametrize(
    ("code", "said"),
    [
        ("ctx.send(request, 'b')", "swapped: write ctx.send(address, message)"),
        ("ctx.send(('a', 'b'), request)", "not several: write ctx.broadcast("),
        ("ctx.reply('b', request)", "write ctx.reply(message)"),
        ("ctx.broadcast(request, ['a'])", "swapped: write ctx.broadcast(addresses, message)"),
        ("ctx.broadcast(None, request)", "None is not a collection"),
        ("ctx.set_timer(5, request)", "swapped: write ctx.set_timer(timer, seconds)"),
        ("ctx.set_timer(request, '5')", "'5' is not a number of seconds"),
        ("ctx.set_timer(request, 1, '5')", "'5' is not a number of seconds"),
        *((f"ctx.{name}(Request)", "write Request(seat)") for name in ("cancel_timer", "force", "append", "decide")),
        *(
            (f"ctx.{name}()", f"write ctx.{name}(")
            for name in vars(Context)
            if callable(vars(Context)[name]) and name[0] != "_"
        ),
    ],
)
def test_wrong_arguments_to_any_method_of_ctx_are_told_the_right_form(code, said):
    advice, text = said_of(code)
    assert (said in text, advice) == (True, "")


def test_a_message_without_its_decorator_is_told_so():
    class Ask: ...

    with pytest.raises(Unfreezable, match="write @message above its class"):
        freeze_message(Ask())


def solved_with_a_slip(lesson, folder, right, wrong):
    book = started(find_lesson(lesson), folder)
    book.exercise.write_text(book.lesson.read("solution.py").replace(right, wrong), "utf-8")
    return book


@pytest.mark.long
@pytest.mark.parametrize(
    ("right", "wrong", "said"),
    [
        ("def send_request", "def sendrequest", "has no method send_request, but it has sendrequest."),
        ("    def send_request", "def send_request", "deleted, misspelled, or indented incorrectly?"),
        ("Request(seat))", "Reqest(seat))", "Did you mean Request?"),
    ],
)
def test_a_slip_earns_nothing_and_every_test_names_it(tmp_path, right, wrong, said):
    report = grade(solved_with_a_slip("00", tmp_path, right, wrong), only="SendingCaller")
    assert (report.status, report.score, report.passed) == ("fail", 0, ())
    assert all(said in result.message for result in report.results)


@pytest.mark.long
def test_a_misspelt_rule_fails_in_the_process_of_plain_pytest_too(tmp_path):
    book = solved_with_a_slip("00", tmp_path, "def send_request", "def sendrequest")
    command = [sys.executable, "-m", "pytest", "-s", "-k", "Sending"]
    ran = subprocess.run(command, cwd=book.exercise.parent, capture_output=True, text=True, check=False)
    assert "2 failed" in ran.stdout
    assert "rename it to send_request" in ran.stdout


@pytest.mark.long
@pytest.mark.parametrize(
    ("right", "wrong", "said"),
    [("ctx.force(", "ctx.forse(", "Did you mean force?"), ("restore(", "restor(", "but it has restor.")],
)
def test_a_project_is_told_of_its_slips(tmp_path, right, wrong, said):
    book = solved_with_a_slip("20", tmp_path, right, wrong)
    stage = next(each.name for each in book.lesson.exercises if "Crash" in each.name)
    message = next(each.message for each in grade(book, only=stage, briefly=True).results if each.status == "fail")
    assert said in message.splitlines()[0]
    assert "process.py" not in message


@pytest.mark.long
def test_a_verdict_names_the_missing_call_or_the_line_that_never_ran(tmp_path):
    """The line for Abort is not the one that a Commit needs. The last answer lacks the library's timer, too, but
    that is not why it fails.
    """
    slips = {
        "CountingCoordinator": (
            "if len(self.votes) > 99:\n    self.conclude(Commit(yes.tx), ctx)",
            "The line with self.conclude was not reached.",
        ),
        "PromisingParticipant": (
            "if not tx:\n    return\n    ctx.force(Prepared(tx, self.value, tx))\nctx.reply(Yes(tx))",
            "it follows a return in the same block (exercise.py, line 44).",
        ),
        "RecoveringCoordinator": (
            "self.tell(self.verdict, ctx)\nif isinstance(self.verdict, Abort):\n    ctx.decide(Abort(self.tx))",
            "A call to ctx.decide is missing.",
        ),
        "HelpfulParticipant": ("ctx.reply('Abort')", "needs a value built with Abort(...)."),
        "DoubtfulParticipant": ("ctx.reply(Yes(self.tx))", "It must ask the coordinator each time."),
    }
    book = started(find_lesson("01"), tmp_path)
    text = book.text
    for name, (rule, _) in slips.items():
        before, name, after = text.partition(f"class {name}")
        text = before + name + re.sub(UNWRITTEN, rule.replace("\n", "\n        "), after, count=1)
    book.write(text)
    results = grade(book, briefly=True).results
    for name, (_, said) in slips.items():
        message = next(each.message for each in results if each.exercise == name and each.status == "fail")
        assert said in message.splitlines()[0]
        assert ("A call to" in message) == ("A call to" in said)


@pytest.mark.long
@pytest.mark.parametrize(
    ("lesson", "exercise", "right", "wrong", "judges", "said"),
    [
        (
            "00",
            "BookingServer",
            "ctx.force(",
            "id(",
            {"In this test's story", "Seed"},
            "Is a call to ctx.force missing?",
        ),
        (
            "06",
            "EnteringFollower",
            "ctx.reply(ACK(",
            "id(ACK(",
            {"In this test's story"},
            "Is a call to ctx.reply missing?",
        ),
        ("12", "SturdyLock", "path = await", "path = 'a' or await", {"the adversary"}, "calls self.zk.create"),
        ("12", "SturdyLock", "path = await", "return 'a' if True else await \\\n", {"the adversary"}, "never ran in"),
    ],
)
def test_stories_random_runs_and_recipes_name_it_too(tmp_path, lesson, exercise, right, wrong, judges, said):
    results = grade(solved_with_a_slip(lesson, tmp_path, right, wrong), only=exercise).results
    told = "\n".join(each.message for each in results if said in each.message.partition("\n")[0])
    assert {judge for judge in judges if judge in told} == judges


def report_on(book, exercise):
    return " ".join(report_lines(book, grade(book, only=exercise), show_all=False))


@pytest.mark.soak_only(ci_runs="test_stories_random_runs_and_recipes_name_it_too")
@pytest.mark.parametrize(
    ("lesson", "exercise", "right", "wrong", "said"),
    [
        ("08", "NewestFollower", "again(self.zk.get,", "again(await self.zk.get(self.path),", "await again(f, x)"),
        ("14", "SafeQueue", "await self.release()", "pass", "Our recipe calls self.release"),
    ],
)
def test_the_advice_on_a_recipe_names_the_call_to_write(tmp_path, lesson, exercise, right, wrong, said):
    results = grade(solved_with_a_slip(lesson, tmp_path, right, wrong), only=exercise).results
    assert said in " ".join(result.message for result in results)


@pytest.mark.long
def test_a_report_does_not_accuse_a_rule_by_the_titles_of_its_other_tests(tmp_path):
    """This acceptor does refuse a lower ballot, although the story of that name fails."""
    book = solved_with_a_slip("03", tmp_path, "accept.ballot >= self.promised", "accept.ballot > self.promised")
    report = report_on(book, "VotingAcceptor")
    assert re.search(r"Also failing: 3\.1, .*3\.3", report)
    assert "rejects the proposal" not in report


@pytest.mark.long
def test_a_proposer_that_returns_the_whole_vote_is_told_to_propose_its_value(tmp_path):
    book = solved_with_a_slip("03", tmp_path, ".ballot).value", ".ballot)")
    told = "The rule has returned a whole vote. Return only the vote's value."
    assert told in report_on(book, "ListeningProposer")


@pytest.mark.long
def test_a_misspelt_field_is_named(tmp_path):
    book = solved_with_a_slip("01", tmp_path, "self.votes |= {", "self.vote = self.votes | {")
    report = report_on(book, "CountingCoordinator")
    assert "self.vote is set (exercise.py, line 36), but never read. Did you mean self.votes?" in report
    assert "fails with the participant p1, when" in report
    assert "safety" not in report, "a coordinator that never commits is not unsafe"


def advice_for(code, folder):
    (file := folder / "exercise.py").write_text(code, "utf-8")
    exec(code, vars(module := ModuleType("exercise")))
    add_advice(failure := Refuted("It failed."), file, "Mine", module)
    return str(failure).removeprefix("It failed.").strip()


RECIPE = """class Given:
    def __init__(self): self.node, self.nodes = None, []
    async def inherited(self): ...
class Mine(Given):
    async def wait(self): ...
    async def rule(self):
        """


@pytest.mark.parametrize(
    ("line", "call"),
    [
        ("if again(self.zk.exists, '/a'): pass", "again"),
        ("while not self.zk.exists('/a'): pass", "self.zk.exists"),
        ("if self.node and self.zk.exists('/a') is None: pass", "self.zk.exists"),
        ("self.zk.delete('/a')", "self.zk.delete"),
        ("self.wait()", "self.wait"),
        ("data, _ = again(self.zk.get, '/a')", "again"),
        ("return self.zk.get('/a')[0]", "self.zk.get"),
        ("for name in self.zk.get_children('/a'): pass", "self.zk.get_children"),
        ("names = sorted(self.zk.get_children('/a'))", "self.zk.get_children"),
        ("stat = self.zk.exists('/a'); return stat.version", "self.zk.exists"),
        ("path = self.zk.create('/a'); await self.zk.delete(path)", "self.zk.create"),
        ("self.node = self.zk.create('/a')", "self.zk.create"),
        ("name = self.inherited()", "self.inherited"),
        ("results = self.zk.transaction().delete('/a').commit()", "self.zk.transaction().delete('/a').commit"),
    ],
)
def test_a_forgotten_await_is_named_with_its_line(tmp_path, line, call):
    assert advice_for(RECIPE + line, tmp_path) == f"An await is missing before {call}(...) (exercise.py, line 7)."


def test_a_call_in_place_of_a_function_is_not_taken_for_a_forgotten_await(tmp_path):
    code = "from consensus_lab.zookeeper.client import again\n" + RECIPE
    advice = advice_for(code + "await again(self.zk.get('/a'), watch=None)", tmp_path)
    assert advice.startswith("Pass the function and its arguments separately: again(self.zk.get, '/a', watch=None) (")


def test_a_callback_that_is_declared_awaitable_needs_its_await(tmp_path):
    code = "from collections.abc import Awaitable, Callable\nDo = Callable[[], Awaitable[None]]\n"
    code += "class Mine:\n    async def work(self, do: Do, log: Callable[[], None]): log(); do()"
    assert advice_for(code, tmp_path) == "An await is missing before do(...) (exercise.py, line 4)."


def test_a_watcher_alone_on_its_line_lacks_its_await(tmp_path):
    advice = advice_for(RECIPE + "changed = Watcher(); changed", tmp_path)
    assert advice == "An await is missing before changed (exercise.py, line 7)."


@pytest.mark.parametrize("line", ["contine", "total = 1; total", "total = int(b'1'); total"])
def test_any_other_name_alone_on_its_line_does_not(tmp_path, line):
    assert "await" not in advice_for(RECIPE + line, tmp_path)


def test_an_attribute_that_the_library_begins_can_be_misspelt_too(tmp_path):
    assert advice_for(RECIPE + "self.nodez = []", tmp_path).endswith("Did you mean self.node?")


@pytest.mark.parametrize(
    "line",
    [
        "if not await self.zk.exists('/a'): await self.wait()",
        "later = self.zk.get('/a'); await later",
        "reads = [self.zk.get(path) for path in self.nodes]; return [await read for read in reads]",
        "reads = []; read = self.zk.get('/a'); reads.append(read)",
        "self.node = self.zk.get('/a'); await self.node",
        "self.zk.in_background(self.wait())",
        "await within(5, self.wait())\nasync def within(seconds, work): await work",
        "await gather(self.zk.get('/a'), self.wait())",
        "await self.finish(self.zk.get('/a'))\n    async def finish(self, read): await read",
        "self.zk.add_listener(lambda state: self.wait())",
        "self.zk.add_listener(print)",
        "self.nodes = []",
        "self.nodez = 1; print(self.nodez)",
        "self.remark = 1",
    ],
)
def test_right_lines_are_not_taken_for_slips(tmp_path, line):
    assert advice_for(RECIPE + line, tmp_path) == ""


def error_of_class_with(*declarations):
    """What is said about a subclass of Process with these fields, which Python rejects."""
    source = "\n    ".join(["@dataclass\nclass Server(Process):", *declarations])
    with pytest.raises(TypeError) as raised:
        exec(source, {"dataclass": dataclass, "Process": Process, "ClassVar": ClassVar, "__name__": __name__})
    return explained(str(raised.value), raised.value)


@pytest.mark.parametrize("name", ["role", "key_fields"])
def test_a_field_with_a_name_of_process_is_named_as_the_cause(name):
    said = error_of_class_with("me: str", f"{name}: str = 'follower'")
    assert said == f"Server cannot have a field named {name}, because Process uses that name: rename the field"


def test_fields_in_the_wrong_order_are_not_blamed_on_the_role():
    said = error_of_class_with("role: ClassVar[str] = 'server'", "term: int = 0", "me: str")
    assert said.startswith("non-default argument 'me'")


@pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")
def test_a_rule_that_is_needlessly_a_coroutine_is_told_so(tmp_path):
    lesson = find_lesson("two-phase-commit")
    rule = "async def inquire(self, reason, ctx):\n    self.ask(DecisionRequest(self.tx), ctx)"
    text = with_method(lesson.read("exercise.py"), lesson, "DoubtfulParticipant", rule)
    failure = first_failure_of(lesson, "DoubtfulParticipant", text, tmp_path)
    assert "inquire never runs, because it is an async def" in failure.error.failure.headline
