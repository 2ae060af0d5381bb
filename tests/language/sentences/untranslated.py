"""Two ways to notice English where a reader expects Chinese.

`make sentences` finds sentences by reading the code, so it misses one that reaches `tr` in an unusual way. These checks
watch what really happens. `all_translated` is exact, and `english_phrases` also finds text that bypasses `tr`.
"""

import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from typing import Any
from unittest.mock import patch

from consensus_lab.language import sentences
from consensus_lab.language.catalogue import translations

LOOKUPS = (sentences.tr.__code__, sentences.counted.__code__)
"""These functions need an entry for each text. `translated` doesn't, because it is also given names and values."""
PHRASE = re.compile(r"(?<![\w./-])(?:[a-z]{2,}(?: [a-z]{2,})+(?![\w(=/])|[A-Z][a-z]+ [a-z]+[.?!](?!\w))", re.ASCII)
"""Two lowercase words in a row, or a sentence of two words. "Accept red" is only a message with its value."""
VALUES = {
    *("lock mine", "host port", "one more", "one two"),  # keys and data in stories
    *("type create", "flags persistent", "scheme world", "id anyone", "watch true", "ff ff ff", "ff ff ff ff"),  # bytes
}
"""These look like phrases, but they are values of a run, which are never translated."""


@cache
def _chinese() -> dict[str, str]:
    return translations("zh")


class _WatchedTranslations(dict[str, str]):
    """The table of the present language. It notes each sentence that is asked for, but has no Chinese translation."""

    def __init__(self, entries: dict[str, str]) -> None:
        super().__init__(entries)
        self.missing: set[str] = set()

    def get(self, sentence: str, default: Any = None) -> Any:
        self._note(sentence)
        return super().get(sentence, default)

    def __contains__(self, sentence: Any) -> bool:
        self._note(sentence)
        return super().__contains__(sentence)

    def _note(self, sentence: str) -> None:
        if sentence not in _chinese() and sys._getframe(2).f_code in LOOKUPS:
            self.missing.add(sentence)


@contextmanager
def all_translated() -> Iterator[None]:
    """Fail if this block gives `tr` a sentence that the Chinese catalogs lack.

    The block may speak any language, so a test that draws in English needn't draw again. Words that were cached before
    the block are not looked up again, so make the deck inside it.
    """
    table = sentences._translations
    watched = _WatchedTranslations(table)
    try:
        with patch.object(sentences, "_translations", watched):
            yield
    finally:  # The block may have chosen another language.
        table.clear()
        table.update(watched)
    missing = sorted(sentence for sentence in watched.missing if _has_words(sentence))
    assert not missing, f"these have no Chinese translation, and 'make sentences' may have missed them: {missing}"


def _has_words(sentence: str) -> bool:
    return re.search("[A-Za-z]", sentences.PLACEHOLDER.sub("", sentence)) is not None


def english_phrases(text: str) -> set[str]:
    """The English phrases in a Chinese text, except those that a translation uses on purpose, such as a term."""
    return set(PHRASE.findall(text)) - VALUES - _phrases_of_translators()


@cache
def _phrases_of_translators() -> set[str]:
    return set(PHRASE.findall("\n".join(_chinese().values())))
