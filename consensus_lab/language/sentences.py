"""Sentences in the reader's language. English stands in the code; `speak` says what replaces it.

`tr` is for a sentence that the code is about to show: ``tr("{node} is down", node="p1")``. `translated` is for one that
is finished already and comes from a file or a lower layer, such as narration in a trace.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import lru_cache

_translations: dict[str, str] = {}
_language = ["en", ""]
_added: dict[str, dict[str, str]] = {}  # by language; see `add_translations`
CLAIM = re.compile(r"([\w-]+) \((.+)\)", re.DOTALL)
"""An invariant as a text: its name and its sentence."""
VIOLATION = re.compile(r"(.+)\. This violates (.+)\.", re.DOTALL)
"""A violation as a text: its headline and its invariant."""
LINE = re.compile(r"(?:([^(),]+), )?line (\d+)")
"""A place in a program: ``line 25`` or ``mine.py, line 25``."""
AT_LINE = re.compile(r"(.+) \(((?:[^(),]+, )?line \d+)\)", re.DOTALL)
"""A sentence with such a place behind it."""
LABELLED = re.compile(r"( *)((?:[a-z ]+:)?)( *)(.*)")
"""A line of a verdict: how far it is indented, its label, and the rest."""
ENOUGH = 5
"""A sentence with values is recognised by its other letters. With fewer than this it could be any other sentence."""

NODES, NO_COUNT = ("who", "node", "client"), r"(?!\d+ )"
"""These placeholders never stand for a number: "2 crashes" is not "{who} crashes"."""


def speak(translations: Mapping[str, str], code: str = "en", option: str = "") -> None:
    """Use these translations from now on, by their English sentence. Without any, everything is said in English."""
    _language[:] = [code, option]
    _translations.clear()
    _translations.update(translations)
    for sentence, translation in _added.get(code, {}).items():
        _translations.setdefault(sentence, translation)
    _templates.cache_clear()
    translated.cache_clear()


def add_translations(code: str, translations: Mapping[str, str]) -> None:
    """Know these sentences whenever this language is spoken. Where the catalogues have a sentence, too, they win."""
    _added.setdefault(code, {}).update(translations)
    speak(dict(_translations), *_language)


@contextmanager
def in_english() -> Iterator[None]:
    """Speak English for a while, and the reader's language afterwards."""
    translations, (code, option) = dict(_translations), _language
    speak({})
    try:
        yield
    finally:
        speak(translations, code, option)


def language() -> str:
    """The code of the reader's language, such as zh."""
    return _language[0]


def language_option() -> str:
    """What a command that is offered to the user must end with, to speak the same language as this one."""
    return _language[1]


def tr(sentence: str, /, **values: object) -> str:
    """The sentence in the reader's language, with the values in its placeholders."""
    found = _translations.get(sentence, sentence)
    return found.format(**values) if values else found


def counted(count: int, thing: str) -> str:
    """``3 messages``. The catalogues have it as ``{count} messages``."""
    many = f"{{count}} {thing}s"
    if many in _translations:
        return tr(many, count=count)
    return f"{count} {thing}{'' if count == 1 else 's'}"


@lru_cache(maxsize=4096)
def translated(sentence: str) -> str:
    """A finished English sentence in the reader's language, also if a program has put values into it."""
    if not _translations or sentence in _translations:
        return _translations.get(sentence, sentence)
    claim = CLAIM.fullmatch(sentence)
    if claim and claim[2] in _translations:
        return tr("{name} ({meaning})", name=claim[1], meaning=_translations[claim[2]])
    if broken := VIOLATION.fullmatch(sentence):
        return tr("{headline}. This violates {claim}.", headline=_headline(broken[1]), claim=translated(broken[2]))
    if place := LINE.fullmatch(sentence):
        file, number = place.groups()
        return tr("{file}, line {number}", file=file, number=number) if file else tr("line {number}", number=number)
    if about := AT_LINE.fullmatch(sentence):
        return f"{translated(about[1])} ({translated(about[2])})"
    for words, pattern, translation in _templates():
        if words in sentence and (found := re.fullmatch(pattern, sentence, re.DOTALL)):
            return translation.format(**{name: translated(value) for name, value in found.groupdict().items()})
    return sentence


def _headline(text: str) -> str:
    """The name of the failure is a part of the check's own sentence, or else it is translated by itself."""
    failure, _, witness = text.partition(": ")
    own = (pattern for _, pattern, _ in _templates() if pattern.startswith(re.escape(f"{failure}: ")))
    if failure not in _translations or text in _translations or any(re.fullmatch(each, text) for each in own):
        return translated(text)
    return tr("{failure}: {witness}", failure=_translations[failure], witness=translated(witness))


def in_clauses(text: str) -> str:
    """A verdict in the reader's language. Each clause of a line is translated by itself."""
    if not _translations:
        return text
    found = [LABELLED.fullmatch(line) for line in text.splitlines()]
    parts = [
        (line[1], translated(line[2]), line[3][:1], map(translated, line[4].split("; "))) for line in found if line
    ]
    return "\n".join(f"{indent}{label}{gap}{tr('; ').join(clauses)}" for indent, label, gap, clauses in parts)


def in_paragraphs(text: str) -> str:
    """A long text in the reader's language. Each paragraph is translated by itself, however its lines are broken."""
    return "\n\n".join(_translations.get(" ".join(part.split()), part) for part in text.split("\n\n"))


@lru_cache(maxsize=1)
def _templates() -> tuple[tuple[str, str, str], ...]:
    """The sentences with placeholders as patterns, those with the most letters of their own first.

    A finished sentence has its values as text already. So the translations lose their formats, such as `:g` and `!r`.
    Compiling all patterns is slow, so each comes with its longest fixed words, which rule out nearly every sentence.
    """
    found = []
    for sentence, translation in (pair for pair in _translations.items() if "{" in pair[0]):
        parts = re.split(r"\{(\w+)[^}]*\}", sentence)
        names, letters = parts[1::2], len(re.findall(r"\w", "".join(parts[::2])))
        if names and len(set(names)) == len(names) and letters >= ENOUGH:
            words = max(parts[::2], key=len)
            parts[::2] = map(re.escape, parts[::2])
            parts[1::2] = (f"(?P<{name}>{NO_COUNT if name in NODES else ''}.*?)" for name in names)
            plain = re.sub(r"\{(\w+)[^}]*\}", r"{\1}", translation)
            found.append((letters, words, "".join(parts), plain))
    return tuple(each[1:] for each in sorted(found, key=lambda each: -each[0]))
