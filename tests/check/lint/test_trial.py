"""What a trial finds out by running a process: every step twice, and again with sets in another order."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from consensus_lab.check.lint.trial import differences, try_out
from consensus_lab.kernel import Cast, Context, Process, message, upon
from consensus_lab.plugins.catalogue import make_cast

calls: list[str] = []


@message
class Ask:
    number: int | bool


class Pair(NamedTuple):
    number: int


class Twin(NamedTuple):
    number: int


Answer = Callable[["Server", Context], None]


@dataclass
class Server(Process):
    """Answers as it is told to."""

    answer: Answer
    total: int = 0
    kept: Any = field(default=None)

    @upon(Ask)
    def respond(self, ask: Ask, ctx: Context) -> None:
        self.answer(self, ctx)


def found(answer: Answer) -> list[str]:
    cast = Cast("toy", {"s1": Server(answer)}, (("s1", Ask(1)), ("s1", Ask(2))))
    return [finding.what for finding in try_out(cast, seeds=2).findings]


def test_a_shipped_protocol_is_clean() -> None:
    trial = try_out(make_cast("two-phase-commit", ()), seeds=3)
    assert trial.findings == []
    assert len(trial.lines) > 30


def test_a_step_that_differs_when_it_is_taken_again() -> None:
    def count_outside(server: Server, ctx: Context) -> None:
        calls.append("call")
        server.total = len(calls)

    (told,) = found(count_outside)  # once, however often it happens
    assert told.startswith("Server.respond behaves differently when it runs again: once '")


def test_a_field_that_cannot_be_compared_is_named_with_its_line() -> None:
    def keep_view(server: Server, ctx: Context) -> None:
        server.kept = {}.keys()

    cast = Cast("toy", {"s1": Server(keep_view)}, (("s1", Ask(1)),))
    finding, *others = try_out(cast, seeds=1).findings
    assert finding.what == "Server.kept holds a dict_keys, which cannot be copied or compared"
    assert {other.what for other in others} <= {finding.what}  # its address is no difference between two runs
    with open(__file__, encoding="utf-8") as lines:
        assert list(lines)[finding.line - 1].strip() == "kept: Any = field(default=None)"


def test_a_rule_that_follows_the_order_in_which_a_dict_was_filled() -> None:
    """Both requests come in either order, and then what was heard is the same."""

    def answers(say: Callable[[dict[int, int]], int]) -> list[str]:
        def remember(server: Server, ctx: Context) -> None:
            heard = server.kept or {}
            if len(heard) == 2:
                ctx.reply(Ask(say(heard)))
            number = int(ctx.sender[1])
            server.kept = {**heard, number: number}

        @dataclass
        class Friend(Process):
            @upon(Ask)
            def pass_on(self, ask: Ask, ctx: Context) -> None:
                ctx.send("s0", ask)

        friends = {f"f{number}": Friend() for number in (1, 2, 3)}
        cast = Cast("toy", {"s0": Server(remember), **friends}, tuple((friend, Ask(1)) for friend in friends))
        return [finding.what for finding in try_out(cast, seeds=12).findings]

    assert (
        "Server.respond depends on the order in which a dict or a set was filled"
        in answers(lambda heard: next(iter(heard)))[0]
    )
    assert answers(min) == []


def test_a_message_that_changes_after_it_was_sent() -> None:
    def change_later(server: Server, ctx: Context) -> None:
        if server.kept is None:
            server.kept = Ask(0)
        else:
            object.__setattr__(server.kept, "number", server.kept.number + 1)
        ctx.reply(server.kept)

    assert "Server.respond changed Ask" in found(change_later)


def test_equal_messages_with_different_contents_are_found() -> None:
    def tell_truth_as_number(server: Server, ctx: Context) -> None:
        server.total += 1
        ctx.reply(Ask(True) if server.total == 1 else Ask(1))

    def mistake_tuples(server: Server, ctx: Context) -> None:
        server.total += 1
        ctx.reply(Pair(1) if server.total == 1 else Twin(1))

    assert found(tell_truth_as_number) == ["Server.respond uses Ask(1), which equals Ask(True)"]
    assert found(mistake_tuples) == ["Server.respond uses Twin(1), which equals Pair(1)"]


def test_a_rule_that_raises_is_no_matter_of_a_trial() -> None:
    def fail(server: Server, ctx: Context) -> None:
        raise NotImplementedError("when?")

    assert found(fail) == []


def test_the_first_difference_between_two_interpreters_is_reported() -> None:
    lines = try_out(make_cast("two-phase-commit", ()), seeds=1).lines
    changed = [*lines[:3], type(lines[3])(lines[3].file, lines[3].line, "Mine.vote", "other"), *lines[4:]]
    assert differences(lines, lines) == []
    assert differences(changed, lines)[0].what.startswith("Mine.vote depends on the order of a set: once 'other'")
