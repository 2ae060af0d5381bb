"""The kinds of problems, the chapters that they serve, and how a seed becomes a sheet."""

from collections.abc import Callable, Iterator, Sequence
from itertools import cycle, islice, repeat, zip_longest
from random import Random

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.problems import commit, foundations, paxos, zab
from consensus_lab.problems.problem import UNEVEN, Problem
from consensus_lab.scenarios.descriptor import Protocol, descriptor_of, descriptors
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.scenarios.user_files import suggest

Kind = Callable[[Random], Problem | None]
"""Draws a problem, or None if the run has turned out dull. Its docstring is the title."""
ACROSS: dict[str, tuple[Kind, ...]] = {
    "side-by-side": (paxos.fill_the_slots, zab.possible_logs),
    "consistency": (foundations.is_it_linearizable, foundations.missing_read),
    "finding-a-bug": (paxos.broken_rule,),
    "contrast": (commit.ask_the_peers, commit.after_the_timeout, zab.possible_logs),
    "linearizability": (foundations.missing_read, foundations.is_it_linearizable),
    "zab-specification": (zab.possible_logs, zab.diff_trunc_snap),
}
"""The chapters that belong to no protocol. Descriptors have the others, and may add to these."""
ORDER = 115
"""Their place among the protocols: before ZooKeeper."""


def _declared(protocol: Protocol) -> dict[str, tuple[Kind, ...]]:
    return {chapter: tuple(map(protocol.code, references)) for chapter, references in protocol.problems.items()}


def kinds_by_chapter() -> dict[str, tuple[Kind, ...]]:
    """In the order of the course. Raises BadInput for a reference that is wrong."""
    tables = [(ORDER, ACROSS), *((each.order, _declared(each)) for each in descriptors())]
    found: dict[str, tuple[Kind, ...]] = {}
    for _, table in sorted(tables, key=lambda placed: placed[0]):
        found |= {chapter: (*found.get(chapter, ()), *kinds) for chapter, kinds in table.items()}
    return found


def name_of(kind: Kind) -> str:
    return kind.__name__.replace("_", "-")


def all_kinds() -> dict[str, Kind]:
    return {name_of(kind): kind for kinds in kinds_by_chapter().values() for kind in kinds}


def kinds_of(names: Sequence[str]) -> list[Kind]:
    """The kinds of these chapters, kinds and users' files, or else all. They take turns, so a short sheet has each."""
    known = kinds_by_chapter() | {name: (kind,) for name, kind in all_kinds().items()}
    for file in (name for name in names if name.endswith(".py")):
        known[file] = sum(_declared(descriptor_of(cast_of(file))).values(), ())
        if not known[file]:
            raise BadInput(f"{file} has no problems: list them under [problems] in a protocol.toml beside it")
    if wrong := [name for name in names if name not in known]:
        raise BadInput(f"there is no chapter or kind {wrong[0]!r}; {suggest(wrong[0], tuple(known))}")
    turns = zip_longest(*(known[name] for name in names or all_kinds()))
    return list({kind: None for turn in turns for kind in turn if kind})


def problems_of(kind: Kind, seed: str) -> Iterator[Problem]:
    """Problems without end. Each has at least one right answer, so that an empty sheet earns nothing."""
    dice = Random(f"{seed}/{kind.__name__}")
    drawn = (each for each in map(kind, repeat(dice)) if each and each.right)
    while True:
        by_answer = {tuple(each.right): each for each in islice(drawn, 6 if kind in UNEVEN else 1)}
        yield dice.choice(list(by_answer.values()))._replace(title=tr(kind.__doc__ or ""))


def sheet(kinds: Sequence[Kind], length: int, seed: str, seen: set[int]) -> list[Problem]:
    """The kinds in turn. `seen` collects the hashes of a class's sheets.

    A problem on a sheet, or a sheet in a class, comes twice only if twenty draws have brought no new one.
    """
    sources = [problems_of(kind, seed) for kind in kinds]
    for _ in range(20):
        made: list[Problem] = []
        for source in islice(cycle(sources), length):
            fresh = (new for new in islice(source, 20) if all(new.asked != old.asked for old in made))
            made.append(next(fresh, None) or next(source))
        if (whole := hash(tuple(each.asked for each in made))) not in seen:
            break
    seen.add(whole)
    return made
