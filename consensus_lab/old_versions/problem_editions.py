"""The earlier editions of the problem sheets, which the generators in the archives draw.

A seed must give a teacher the very sheet that the class once got. Today's generators draw only the latest edition. For
an earlier one, the archive decides which kinds each of our chapters has, and draws the problems of our kinds. A kind
is recognized by the name of its function. The kinds of other packages are in no archive, and run as they are.
"""

import json
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache
from importlib import import_module
from typing import Any

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import ENGLISH
from consensus_lab.language.sentences import language, reworded, tr
from consensus_lab.old_versions.archived_simulators import ArchivedPackage, unpacked
from consensus_lab.old_versions.archives import simulator_file
from consensus_lab.problems.problem import Problem

RELEASES_OF_EDITION = {
    1: ["0.4.0"],
    2: ["0.5.0"],
    3: ["0.6.0"],
    4: ["0.7.0"],
    5: ["0.8.0"],
    6: ["0.9.0"],
}
"""The frozen editions, each with the releases whose default it was. The archive of the last of them draws it."""
FIRST_ARCHIVED_EDITION = 3
"""The archive of this edition also draws the earlier ones, because older archives have no generators.

It prints the same sheets as 0.4.0 and 0.5.0 did, and its answer keys explain more.
"""
SHEET_SENTENCES = "sheet_sentences.json"
"""The file in an archive with the translations that the command had.

The browser's catalog lacks some of them, and has another order, which decides between two templates that both fit.
"""
WORDING = "consensus_lab/old_versions/problem_wording.toml"
"""The file in the archive of 0.6.0 that restores the English of editions 1 and 2."""


class ArchivedEdition(ArchivedPackage):
    """The generators of one released edition, in one language."""

    def __init__(self, edition: int, language_code: str) -> None:
        release = RELEASES_OF_EDITION[max(edition, FIRST_ARCHIVED_EDITION)][-1]
        if not simulator_file(release).is_file():
            raise BadInput(tr("edition {edition} needs a full installation of consensus-lab", edition=edition))
        super().__init__(unpacked(release))
        self.edition = edition
        of_command = json.loads((self.folder / SHEET_SENTENCES).read_bytes())
        self.sentences: dict[str, str] = of_command.get(language_code, {})
        if language_code == ENGLISH and edition <= 2:
            entries = tomllib.loads((self.folder / WORDING).read_text("utf-8"))["sentence"]
            self.sentences = {entry["current"]: entry["released"] for entry in entries}

        with self._replacing_todays_package():
            import_module("consensus_lab.language.sentences").speak(self.sentences, language_code)
            self._protocols = import_module("consensus_lab.scenarios.descriptor").built_in()
            self._catalogue = import_module("consensus_lab.problems.catalogue")
            self._kinds = {kind.__name__: kind for kind in self._catalogue.kinds_of([], edition)}

    def has(self, function_name: str) -> bool:
        """Whether this edition has the kind of this name."""
        return function_name in self._kinds

    def table(self, protocol: str, key: str) -> Mapping[str, Sequence[str]]:
        """Return a table of kinds from the protocol.toml that a protocol had in that release."""
        if protocol not in self._protocols:
            return {}
        return dict(getattr(self._protocols[protocol], key))

    def problems_of(self, function_name: str, seed: str) -> Iterator[Problem]:
        """Yield an endless series of problems of one kind."""
        problems = self._catalogue.problems_of(self._kinds[function_name], seed, self.edition)
        while True:
            with self._replacing_todays_package():
                problem = next(problems)
            yield _as_todays_problem(problem)


def _as_todays_problem(archived: Any) -> Problem:
    """Convert a problem of an archived release. Its `run` remains an object of that release."""
    cases = [_as_todays_problem(case) for case in archived.cases]
    return Problem(**archived._asdict())._replace(cases=cases or ())


def releases_of(edition: int) -> str:
    """Name the releases whose default a frozen edition was, such as ``0.9.0`` or ``0.10.0-0.12.0``."""
    first, *later = RELEASES_OF_EDITION[edition]
    return f"{first}-{later[-1]}" if later else first


def archived_edition(edition: int) -> ArchivedEdition | None:
    """Return the generators of an edition in the reader's language, or None if it is today's. Raises BadInput."""
    return _loaded(edition, language()) if edition in RELEASES_OF_EDITION else None


@cache
def _loaded(edition: int, language_code: str) -> ArchivedEdition:
    return ArchivedEdition(edition, language_code)


@contextmanager
def wording_of(edition: int) -> Iterator[None]:
    """Word the instructions and headings of the sheets that are formatted in this block as that edition did."""
    archived = archived_edition(edition)
    with reworded(archived.sentences if archived else {}):
        yield
