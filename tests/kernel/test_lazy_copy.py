"""A lazy copy steps like a full copy. The original does not change, and containers that no rule reads are shared."""

from collections.abc import Callable
from copy import copy, deepcopy
from dataclasses import dataclass, field

import pytest

from consensus_lab.check.engine.freeze import freeze_process
from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.fuzz.nodes import CachedNodes
from consensus_lab.kernel import CLIENT, Cast, Context, Process, message, upon
from consensus_lab.sim import RuleFailed, Submit, World
from consensus_lab.sim.lazy_copy import completed, lazy_copy


@pytest.fixture(autouse=True)
def as_classes_of_the_library(monkeypatch):
    """A user's process is never copied lazily."""
    monkeypatch.setattr("consensus_lab.sim.lazy_copy.is_users_class", lambda _: False)


@message
class Work:
    """Makes a clerk work."""


@message
class Ruin:
    """Makes a clerk fail."""


@dataclass
class Clerk(Process):
    """Has all kinds of fields."""

    office: str
    read: list[int] = field(default_factory=list)
    written: list[int] = field(default_factory=list)
    drawers: dict[str, list[int]] = field(default_factory=lambda: {"top": []})
    doors: set[int] = field(default_factory=set)
    found: list[int] | None = None  # the class itself has a default for this field, too

    def work(self) -> int:
        self.written.append(len(self.read))
        self.drawers["top"].append(1)
        if self.found is None:
            self.found = []
        self.found.append(2)
        return len(self.written)

    @upon(Work)
    def work_once(self, asked: Work, ctx: Context) -> None:
        self.work()

    @upon(Ruin)
    def ruin(self, asked: Ruin, ctx: Context) -> None:
        self.written.append(99)
        self.doors = set()
        raise ValueError("ruined")


class Guessing(Clerk):
    """Has an answer for every missing attribute."""

    def __getattr__(self, name: str) -> str:
        return f"some {name}"


@pytest.mark.parametrize("kind", [Clerk, Guessing])
def test_a_lazy_copy_steps_like_a_full_copy(kind: type[Clerk]) -> None:
    original, clone = kind("north"), kind("north")
    for _ in range(3):
        before = freeze_process(original)
        lazy = lazy_copy(original)
        assert isinstance(lazy, kind)
        assert lazy.work() == clone.work()
        after = completed(lazy)
        assert isinstance(after, kind)
        assert type(after) is kind
        assert freeze_process(original) == before
        assert freeze_process(after) == freeze_process(clone)
        original = after


def test_a_container_that_is_not_read_is_not_copied() -> None:
    original = Clerk("north", read=[1, 2])
    lazy = lazy_copy(original)
    assert isinstance(lazy, Clerk)
    lazy.written.append(1)
    after = completed(lazy)
    assert isinstance(after, Clerk)
    assert after.read is original.read
    assert after.written is not original.written


def test_a_lazy_copy_has_no_attribute_that_the_original_has_not() -> None:
    with pytest.raises(AttributeError, match="'Clerk' object has no attribute 'desk'"):
        lazy_copy(Clerk("north")).desk  # type: ignore[attr-defined]  # noqa: B018


def test_an_attribute_that_is_no_field_is_copied_too() -> None:
    original = Clerk("north")
    original.notes = ["old"]  # type: ignore[attr-defined]
    del original.doors  # so it has as many attributes as before
    lazy = lazy_copy(original)
    lazy.notes.append("new")  # type: ignore[attr-defined]
    assert vars(completed(lazy)) == vars(original) | {"notes": ["old", "new"]}
    assert vars(original)["notes"] == ["old"]


def test_a_lazy_copy_shows_the_value_of_the_original_and_not_the_default_of_the_class() -> None:
    lazy = lazy_copy(Clerk("north", found=[1]))
    assert isinstance(lazy, Clerk)
    assert (lazy.found, type(lazy).found) == ([1], None)


class Curious(Clerk):
    """Has rules that could notice that they run on a copy of another class."""

    def work(self) -> int:
        assert type(self) is Curious
        assert "read" in vars(self)
        return super(type(self), self).work()


class Tidy(Clerk):
    """Deletes a container that it has not read, and one that it has, and another attribute."""

    def work(self) -> int:
        done = super().work()
        del self.read, self.written, self.found
        assert not hasattr(self, "read")
        assert self.found is None, "the default of the class"
        self.written = [done]
        return done


class Careful(Clerk):
    """Keeps copies of itself."""

    def work(self) -> int:
        before, same = deepcopy(self), copy(self)
        assert before == self
        assert type(before) is type(same) is Careful
        done = super().work()
        assert same.written is self.written
        assert before.written == []
        self.found = [same, before]  # type: ignore[list-item]
        return done


@pytest.mark.parametrize("kind", [Curious, Tidy, Careful])
def test_a_rule_cannot_tell_a_lazy_copy_from_a_full_copy(kind: type[Clerk]) -> None:
    original, clone = kind("north", read=[1], found=[]), kind("north", read=[1], found=[])
    lazy = lazy_copy(original)
    assert isinstance(lazy, kind)
    assert lazy.work() == clone.work()
    assert vars(completed(lazy)) == vars(clone)
    assert original == kind("north", read=[1], found=[])


@pytest.mark.parametrize("name", ["found", "read"])
def test_the_error_for_a_field_that_cannot_be_copied_names_it(name: str) -> None:
    clerk = Clerk("north")
    setattr(clerk, name, [(letter for letter in "abc")])
    with pytest.raises(TypeError, match=rf"^Clerk\.{name} holds a generator, which cannot be copied"):
        getattr(lazy_copy(clerk), name)


def test_a_run_and_its_branches_do_not_change_the_worlds_before() -> None:
    worlds = [World.of(Cast("toy", {"a": Clerk("north")}))]
    for _ in range(3):
        worlds.append(worlds[-1].take(Submit("a", Work())))
    seen = [repr(world.processes["a"]) for world in worlds]
    assert len(set(seen)) == 4
    again = worlds[1].take(Submit("a", Work()))
    assert repr(again.processes["a"]) == seen[2]
    assert [repr(world.processes["a"]) for world in worlds] == seen


def in_a_world(cast: Cast) -> RuleFailed:
    with pytest.raises(RuleFailed) as failed:
        World.of(cast).take(Submit("a", Ruin()))
    return failed.value


def in_the_fuzzer(cast: Cast) -> RuleFailed:
    nodes = CachedNodes(cast)
    with pytest.raises(RuleRaised) as raised:
        nodes.step(nodes.first_states()["a"], nodes.delivery(CLIENT, "a", Ruin()), nodes.first_journals["a"])
    return raised.value.failure


@pytest.mark.parametrize("fail", [in_a_world, in_the_fuzzer])
def test_a_failed_rule_shows_its_whole_process(fail: Callable[[Cast], RuleFailed]) -> None:
    clerk = Clerk("north", read=[7])
    process = fail(Cast("toy", {"a": clerk})).process
    assert type(process) is Clerk
    assert (process.read, process.written) == ([7], [99])
    assert clerk.written == []
