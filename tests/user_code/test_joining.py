"""A joined class has the rules and fields of its base, and those that the learner's classes add."""

from dataclasses import InitVar, dataclass, fields

import pytest

from consensus_lab.course.steps.own_rules import joined, without
from consensus_lab.kernel import Context, Process, upon
from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.user_code.joining import join
from tests.kernel.toys import Alarm, Answer, Ask


@dataclass
class Library(Process):
    limit: int = 1

    @upon(Ask)
    def ask(self, message: object, ctx: Context) -> None: ...

    @upon(Answer)
    def answer(self, message: object, ctx: Context) -> None: ...


@dataclass
class Variant(Library):
    limit: int = 2

    @upon(Alarm)
    def ask(self, message: object, ctx: Context) -> None: ...


def triggers(kind: type[Process]) -> list[tuple[str, type]]:
    return [(rule.method, rule.kind) for rule in kind.RULES]


def test_a_class_does_not_bring_back_what_the_base_has_changed():
    @dataclass
    class Mine(Library):
        count: int = 0

    kind = join(Variant, [Mine])
    assert kind.RULES == Variant.RULES
    assert vars(kind()) == {"limit": 2, "count": 0}


def test_a_method_that_is_marked_again_has_the_rules_that_it_has_in_its_own_class():
    class Wider(Library):
        @upon(Answer)
        @upon(Alarm)
        def answer(self, message: object, ctx: Context) -> None: ...

    class Other(Library):
        @upon(Ask)
        def answer(self, message: object, ctx: Context) -> None: ...

    assert join(Library, [Wider]).RULES == Wider.RULES
    assert triggers(join(Library, [Wider, Other])) == [("answer", Ask), ("ask", Ask)]


def test_the_constructor_finishes_as_the_learners_does():
    @dataclass
    class Mine(Library):
        factor: InitVar[int] = 3

        def __post_init__(self, factor: int) -> None:
            self.limit *= factor

    assert join(Variant, [Mine])().limit == 6


def test_a_class_counts_once_however_often_it_is_included():
    class First(Library): ...

    class Second(First): ...

    assert join(Library, [First, Second, First]).__mro__[1:] == Second.__mro__


def test_an_ancestor_can_be_left_out_with_its_rules_and_fields():
    @dataclass
    class Lesson(Library):
        only_in_lesson: int = 0

        @upon(Alarm)
        def ring(self, message: object, ctx: Context) -> None: ...

    @dataclass
    class Mine(Lesson): ...

    kind = join(Variant, [Mine], leaving_out=[Lesson])
    assert join(kind, ()).__mro__[1:] == (kind, Mine, *Variant.__mro__)
    assert (kind.RULES, fields(kind)) == (Variant.RULES, fields(Variant))
    assert type(kind).mro is type.mro, "otherwise CPython caches none of its attribute lookups"


def test_classes_that_python_cannot_combine_are_refused():
    class Helper: ...

    classes = [type("Before", (Helper, Library), {}), type("After", (Library, Helper), {})]
    with pytest.raises(BadInput, match="Python cannot join Before, After, Library into one class"):
        join(Library, classes)


def test_in_a_stored_file_the_first_class_counts_and_an_unwritten_rule_keeps_its_place():
    last_rule = Acceptor.RULES[-1].method
    first = type("First", (Acceptor,), {last_rule: lambda self, message, ctx: None})
    second = type("Second", (Acceptor,), {})
    kind = joined("MyAcceptor", "my_rules", Acceptor, [without(first, [last_rule]), second])
    assert kind.__mro__[2:4] == (first, second)
    assert kind.RULES == Acceptor.RULES
    assert getattr(kind, last_rule) is getattr(Acceptor, last_rule)
    assert (kind.__name__, kind.__module__) == ("MyAcceptor", "my_rules")
