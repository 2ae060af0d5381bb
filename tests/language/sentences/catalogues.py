"""Keeps the catalogues equal to the English sentences of the project. Each area has a file for each language."""

from collections.abc import Callable, Iterable, Mapping
from difflib import get_close_matches
from functools import partial
from pathlib import Path

import polib

import consensus_lab
from consensus_lab.language.catalogue import ENGLISH, NOT_IN_SIMULATOR, languages
from consensus_lab.plugins.catalogue import protocols
from consensus_lab.plugins.descriptor import built_in
from tests.language.sentences.english import (
    Sentence,
    of_boards,
    of_checker,
    of_code,
    of_lessons,
    of_lint,
    of_player,
    of_protocol,
    of_reasons,
    of_rules,
    of_runs,
    of_screen,
    of_solutions,
)
from tests.language.sentences.english_of_excerpts import of_excerpts
from tests.language.sentences.english_of_site import of_site

FOLDER = Path(consensus_lab.__file__).parent / "language"

AREAS: dict[str, Callable[[], Iterable[Sentence]]] = {
    **{name: partial(of_protocol, name) for name in protocols()},
    "rules": of_rules,
    "board": of_boards,
    "lessons": of_lessons,
    "solutions": of_solutions,
    "reasons": of_reasons,
    "screen": of_screen,
    "runs": of_runs,
    "checker": of_checker,
    "lint": of_lint,
    "player": of_player,
    "site": of_site,
    "excerpts": of_excerpts,
    "grader": partial(of_code, "grading", "migrations", "course/steps", "course/turns", "course/work"),
}
"""The files of a language, and where their sentences come from."""

METADATA = {"Content-Type": "text/plain; charset=UTF-8", "Content-Transfer-Encoding": "8bit"}
HEADER = "Keep the placeholders in {braces}. 'make sentences' lists what is missing."
ALIKE = 0.6
"""How much of an old sentence must be in a new one (`difflib`) for its translation to be kept as a proposal."""


def files() -> dict[tuple[str, str], Path]:
    """Each catalogue by its language and its area. That of a protocol is in the protocol's folder."""
    return {(code, area): _file_of(area, code) for code in languages() if code != ENGLISH for area in AREAS}


def _file_of(area: str, code: str) -> Path:
    if area in built_in():
        return built_in()[area].folder / "teaching" / f"{code}.po"
    return FOLDER / code / f"{area}.po"


def update(file: Path, english: Iterable[Sentence], elsewhere: Mapping[str, str]) -> polib.POFile:
    """Write the catalogue again with these sentences, in their order, and return it.

    A sentence that is new in this file takes its translation from `elsewhere`, if it has one there.
    """
    old = polib.pofile(str(file)) if file.exists() else polib.POFile()
    english, done = list(english), {entry.msgid for entry in old.translated_entries()}
    taken = {each.text for each in english if each.text in elsewhere} - done
    old.extend(polib.POEntry(msgid=text, msgstr=elsewhere[text]) for text in taken)
    new = merged(old, english)
    text = str(new)
    if not file.exists() or file.read_text(encoding="utf-8") != text:
        file.write_text(text, encoding="utf-8")
    return new


def merged(old: polib.POFile, english: Iterable[Sentence]) -> polib.POFile:
    """The English sentences with the translations of `old`.

    If the English of a sentence changed, its translation is kept and marked "fuzzy", with the English that it was made
    for. The program does not use it until somebody has read it and removed the mark.
    """
    known = {entry.msgid: entry for entry in old if not entry.obsolete}
    sentences = by_text(english)
    gone = {text: entry for text, entry in known.items() if text not in sentences and entry.msgstr}
    new = polib.POFile(wrapwidth=0)
    new.header, new.metadata = HEADER, METADATA
    for text, sentence in sentences.items():
        before = known.get(text)
        if before is None or not before.msgstr:
            near = get_close_matches(text, gone, n=1, cutoff=ALIKE)
            before = gone.pop(near[0]) if near else None
        new.append(_entry(sentence, before))
    return new


def by_text(english: Iterable[Sentence]) -> dict[str, Sentence]:
    """Each sentence once. The simulator needs it if any of the places that have it belongs to the simulator."""
    sentences: dict[str, Sentence] = {}
    for sentence in english:
        earlier = sentences.get(sentence.text)
        is_needed = sentence.in_simulator or (earlier is not None and earlier.in_simulator)
        sentences[sentence.text] = sentence._replace(in_simulator=is_needed)
    return sentences


def _entry(sentence: Sentence, before: polib.POEntry | None) -> polib.POEntry:
    entry = polib.POEntry(msgid=sentence.text, comment=sentence.where)
    entry.flags = [] if sentence.in_simulator else [NOT_IN_SIMULATOR]
    if before is None:
        return entry
    entry.msgstr, entry.tcomment = before.msgstr, before.tcomment
    if before.fuzzy or before.msgid != sentence.text:
        entry.flags.insert(0, "fuzzy")
        entry.previous_msgid = before.previous_msgid or before.msgid
    return entry


def gaps(catalogue: polib.POFile) -> list[str]:
    """The English sentences without a translation, and those that changed after it was made."""
    return [f"{entry.comment}: {entry.msgid}" for entry in catalogue if not entry.translated()]
