"""Names the likely cause of an error that a beginner's slip has raised: a misspelt name, or a forgotten await."""

from __future__ import annotations

import traceback
from difflib import get_close_matches

from consensus_lab.language.sentences import tr


def with_advice(sentence: str, error: BaseException) -> str:
    """The sentence about this error, and a question if its cause can be guessed."""
    if isinstance(error, TypeError | AttributeError) and "'coroutine'" in str(error):
        return tr("{sentence} Is an await missing?", sentence=sentence)
    if isinstance(error, AttributeError | NameError) and error.name:
        known = [name for name in _names_at(error) if not name.startswith("_")]
        if error.name not in known and (close := get_close_matches(error.name, known, 1, 0.75)):
            return tr("{sentence} Did you mean {name}?", sentence=sentence, name=close[0])
    return sentence


def _names_at(error: AttributeError | NameError) -> list[str]:
    if isinstance(error, AttributeError):
        return dir(error.obj)
    last = list(traceback.walk_tb(error.__traceback__))[-1:]
    return [name for frame, _ in last for name in (*frame.f_locals, *frame.f_globals, *frame.f_builtins)]
