"""Translates sentences into the reader's language. The code has them in English, and `speak` installs a language.

`tr` is for a sentence that the code is about to show: ``tr("{node} is down", node="p1")``. `translated` is for one that
is finished already and comes from a file or a lower layer, such as narration in a trace.
"""

import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache, lru_cache
from typing import NamedTuple


class _Language:
    """The language that is spoken at present."""

    code = "en"
    option = ""  # the command-line option that selects it, such as " --lang zh"
    cached_for: tuple[list[str], list[str]] = ([], [])  # the sentences and translations from which the caches are made


_language = _Language()
_translations: dict[str, str] = {}
"""The translations into the present language, by their English sentence. Empty for English."""
_added: dict[str, dict[str, str]] = {}
"""The translations from `add_translations`, by the code of their language."""


# -- choosing a language -----------------------------------------------------------------------------------------------


def speak(translations: Mapping[str, str], code: str = "en", option: str = "") -> None:
    """Use these translations from now on, by their English sentence. Without any, everything is said in English."""
    _language.code = code
    _language.option = option
    _translations.clear()
    _translations.update(translations)
    for sentence, translation in _added.get(code, {}).items():
        _translations.setdefault(sentence, translation)
    # A program may switch between English and another language many times. English uses neither of these caches, so
    # they stay valid until other translations are installed.
    entries = (list(_translations), list(_translations.values()))
    if _translations and entries != _language.cached_for:
        _language.cached_for = entries
        _longest_fixed_texts.cache_clear()
        _translated.cache_clear()


def add_translations(code: str, translations: Mapping[str, str]) -> None:
    """Add translations for the language with this code. If our own catalogs have a sentence, too, they win."""
    _added.setdefault(code, {}).update(translations)
    speak(dict(_translations), _language.code, _language.option)  # applies them to the present language


@contextmanager
def same_language_afterwards() -> Iterator[None]:
    """Return to the present language after this block, whichever language the block has chosen."""
    translations = dict(_translations)
    code = _language.code
    option = _language.option
    try:
        yield
    finally:
        speak(translations, code, option)


@contextmanager
def in_english() -> Iterator[None]:
    """Speak English for a while, and the reader's language afterwards."""
    with same_language_afterwards():
        speak({})  # without translations, everything is English
        yield


@contextmanager
def reworded(sentences: Mapping[str, str]) -> Iterator[None]:
    """For a while, prefer these wordings to the usual ones. They are looked up by their English sentence."""
    translations = dict(_translations)
    speak({**translations, **sentences}, _language.code, _language.option)
    try:
        yield
    finally:
        speak(translations, _language.code, _language.option)


def language() -> str:
    """The code of the reader's language, such as zh."""
    return _language.code


def language_option() -> str:
    """The option that a command which we suggest to the user needs to speak this language, such as " --lang zh"."""
    return _language.option


# -- sentences whose values are given separately -----------------------------------------------------------------------


def tr(sentence: str, /, **values: object) -> str:
    """The sentence in the reader's language, with the values in its placeholders."""
    template = _translations.get(sentence, sentence)
    return template.format(**values) if values else template


def counted(count: int, thing: str) -> str:
    """A number with its noun, such as ``3 messages``. A translation is looked up as ``{count} messages``."""
    plural = f"{{count}} {thing}s"
    if plural in _translations:
        return tr(plural, count=count)
    return f"{count} {thing}" if count == 1 else f"{count} {thing}s"


# -- finished sentences ------------------------------------------------------------------------------------------------
# Their values are part of the text already, so they are taken apart again to find their translations.

CLAIM = re.compile(r"(?P<name>[\w-]+) \((?P<meaning>.+)\)", re.DOTALL)
"""An invariant as a text: ``AC1 (all decisions are the same)``."""
VIOLATION = re.compile(r"(?P<headline>.+)\. This violates (?P<claim>.+)\.", re.DOTALL)
"""A violation as a text: its headline and its invariant."""
LINE = re.compile(r"(?:(?P<file>[^(),]+), )?line (?P<number>\d+)")
"""A place in a program: ``line 25`` or ``mine.py, line 25``."""
AT_LINE = re.compile(r"(?P<sentence>.+) \((?P<place>(?:[^(),]+, )?line \d+)\)", re.DOTALL)
"""A sentence with such a place behind it."""
LABELED_LINE = re.compile(r"(?P<indent> *)(?P<label>(?:[a-z ]+:)?)(?P<gap> *)(?P<clauses>.*)")
"""A line of a verdict, such as ``  bound:    1 crash; 2 timeouts``. The label is optional."""


def translated(sentence: str) -> str:
    """A finished English sentence in the reader's language, also if a program has put values into it."""
    if not _translations or sentence in _translations:
        return _translations.get(sentence, sentence)
    return _translated(sentence)


@lru_cache(maxsize=4096)
def _translated(sentence: str) -> str:
    """Translate a sentence that the catalog does not have word for word."""
    claim = CLAIM.fullmatch(sentence)
    if claim and claim["meaning"] in _translations:
        return tr("{name} ({meaning})", name=claim["name"], meaning=_translations[claim["meaning"]])
    if violation := VIOLATION.fullmatch(sentence):
        headline = _translated_headline(violation["headline"])
        return tr("{headline}. This violates {claim}.", headline=headline, claim=translated(violation["claim"]))
    if place := LINE.fullmatch(sentence):
        if place["file"]:
            return tr("{file}, line {number}", file=place["file"], number=place["number"])
        return tr("line {number}", number=place["number"])
    if with_place := AT_LINE.fullmatch(sentence):
        return f"{translated(with_place['sentence'])} ({translated(with_place['place'])})"
    return _translated_by_template(sentence)


def _translated_by_template(sentence: str) -> str:
    """Find the sentence with placeholders from which this one was made, and translate its values, too."""
    for pattern, translation, _ in _templates_for(sentence):
        match = re.fullmatch(pattern, sentence, re.DOTALL)
        if match:
            values = {name: translated(value) for name, value in match.groupdict().items()}
            return translation.format(**values)
    return sentence


def _translated_headline(headline: str) -> str:
    """Translate a headline such as ``Double booking: A1 is booked 2 times``, as a whole or in its two parts."""
    failure, _, witness = headline.partition(": ")
    if failure not in _translations or headline in _translations:
        return translated(headline)
    # The sentence of a check may itself begin with the name of the failure. Then it has a translation as a whole.
    prefix = re.escape(f"{failure}: ")
    for template in _templates_for(headline):
        if template.pattern.startswith(prefix) and re.fullmatch(template.pattern, headline):
            return translated(headline)
    return tr("{failure}: {witness}", failure=_translations[failure], witness=translated(witness))


def in_clauses(text: str) -> str:
    """A verdict in the reader's language. Each clause of a line is translated by itself."""
    if not _translations:
        return text
    translated_lines = []
    for line in text.splitlines():
        parts = LABELED_LINE.fullmatch(line)
        if parts:
            label = translated(parts["label"])
            gap = " " if parts["gap"] else ""  # the blanks that align the English labels would not align these
            translate = _translated_bound if parts["label"] == "bound:" else translated
            clauses = tr("; ").join(map(translate, parts["clauses"].split("; ")))
            translated_lines.append(f"{parts['indent']}{label}{gap}{clauses}")
    return "\n".join(translated_lines)


def _translated_bound(clause: str) -> str:
    """A clause of a search's bound. In a list such as ``2 crashes, 1 loss``, each count is translated by itself."""
    items = []
    for item in clause.split(", "):
        number, _, noun = item.partition(" ")
        template = f"{{count}} {noun}"
        if not number.isdigit() or template not in _translations:
            return translated(clause)
        items.append(tr(template, count=number))
    return tr(", ").join(items)


def in_paragraphs(text: str) -> str:
    """A long text in the reader's language. Each paragraph is translated by itself, however its lines are broken."""
    paragraphs = []
    for paragraph in text.split("\n\n"):
        as_one_line = " ".join(paragraph.split())
        paragraphs.append(_translations.get(as_one_line, paragraph))
    return "\n\n".join(paragraphs)


# -- recognizing a sentence that has values in it ----------------------------------------------------------------------

PLACEHOLDER = re.compile(r"\{(\w+)[^}]*\}")
"""A placeholder with an optional format, such as ``{low:g}``. The group is its name."""
FEWEST_FIXED_LETTERS = 5
"""A sentence is recognized by the letters outside its placeholders. With fewer than this, it could be any sentence."""
NODE_PLACEHOLDERS = ("who", "node", "client")
"""These placeholders never stand for a number: "2 crashes" is not made from "{who} crashes"."""
NO_NUMBER_AHEAD = r"(?!\d+ )"
"""The piece of a regular expression that keeps those placeholders from matching a number."""


class _Template(NamedTuple):
    """How to recognize and translate the sentences that are made from one text, such as "{node} waits for {what}"."""

    pattern: str  # a regular expression with a named group for each placeholder
    translation: str
    fixed_letters: int  # the more there are, the more specific the template is


@lru_cache(maxsize=1)
def _longest_fixed_texts() -> dict[str, str]:
    """For each translated sentence with placeholders, its longest part that has none."""
    return {english: max(PLACEHOLDER.split(english)[::2], key=len) for english in _translations if "{" in english}


def _templates_for(sentence: str) -> list[_Template]:
    """The templates from which this sentence may have been made, the most specific first.

    A template's longest fixed text rules out almost every sentence, so most templates are never built or compiled.
    """
    candidates = [english for english, fixed_text in _longest_fixed_texts().items() if fixed_text in sentence]
    templates = [_template_of(english, _translations[english]) for english in candidates]
    return sorted(filter(None, templates), key=lambda template: -template.fixed_letters)


@cache
def _template_of(sentence: str, translation: str) -> _Template | None:
    """The template of a sentence, or None if it cannot be recognized. This cache outlasts a change of language."""
    pieces = PLACEHOLDER.split(sentence)  # fixed texts and names of placeholders in turn
    fixed_texts = pieces[::2]
    names = pieces[1::2]
    fixed_letters = len(re.findall(r"\w", "".join(fixed_texts)))
    has_repeated_name = len(set(names)) < len(names)  # a regular expression cannot have two groups of one name
    if not names or has_repeated_name or fixed_letters < FEWEST_FIXED_LETTERS:
        return None
    # The values are text already, so formats such as `:g` and `!r` must not be applied again.
    without_formats = PLACEHOLDER.sub(r"{\1}", translation)
    return _Template(_pattern(fixed_texts, names), without_formats, fixed_letters)


def _pattern(fixed_texts: list[str], names: list[str]) -> str:
    """A regular expression for these fixed texts, with a group for one of the placeholders between each two."""
    pattern = re.escape(fixed_texts[0])
    for name, text_after in zip(names, fixed_texts[1:], strict=True):
        guard = NO_NUMBER_AHEAD if name in NODE_PLACEHOLDERS else ""
        pattern += f"(?P<{name}>{guard}.*?){re.escape(text_after)}"
    return pattern
