"""Checks a request that a viewer has written out as a message, such as ``Submit(x)``, and converts its values.

A protocol is correct only for the requests that its clients can make. A text where it expects bytes, a sequence number
that was used before, or a forged reply would make it look wrong. So we convert such a request or refuse it.
"""

from contextlib import suppress
from dataclasses import fields, is_dataclass, replace
from typing import Any, get_type_hints

from consensus_lab.kernel.notation import Vocabulary, parse, render
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import placeholders_in

GAP = "gap_"
"""Begins the words that stand for the gaps of a template while we compare it with a request."""
NUMBERING = dict.fromkeys(("session", "cxid", "number"), f"{GAP}numbering")
"""The gaps of a template that we fill ourselves, whatever the viewer has written there."""


def texts_for_template(request: Any, pattern: str, template: str, words: Vocabulary) -> list[str] | None:
    """The text that a request has for each placeholder of `pattern`. None if it does not have the template's shape.

    For the pattern ``add WORD NUMBER`` and the template ``Call(Add({0}, {1}))``, the request ``Call(Add(x, 5))`` gives
    "x" and "5".
    """
    gaps = [f"{GAP}{index}" for index in range(len(placeholders_in(pattern)))]
    try:
        shape = parse(template.format(*gaps, **NUMBERING), words)
    except ValueError:  # a user's cast may have other messages than the descriptor
        return None
    texts: dict[str, str] = {}
    if not _has_shape(request, shape, texts) or not texts.keys() >= set(gaps):
        return None
    return [texts[gap] for gap in gaps]


def _has_shape(value: Any, shape: Any, texts: dict[str, str]) -> bool:
    """Whether a value equals `shape` except in its gaps. What it has in each gap is added to `texts`."""
    if isinstance(shape, str) and shape.startswith(GAP):
        text = _as_text(value)
        if text is not None:
            texts[shape] = text
        return text is not None
    if type(value) is not type(shape):
        return False
    if not is_dataclass(shape):
        return bool(value == shape)
    return all(_has_shape(getattr(value, field.name), getattr(shape, field.name), texts) for field in fields(shape))


def _as_text(value: Any) -> str | None:
    """A text, a whole number or bytes as a viewer would type them. None for any other value."""
    if type(value) is bytes:
        return value.decode(errors="replace")
    return str(value) if type(value) in (str, int) else None


def with_declared_types(request: Any) -> Any:
    """Convert the fields that a message declares as `str`, `bytes` or `int`. Raises BadInput if one does not fit."""
    if not is_dataclass(request) or isinstance(request, type):
        return request
    declared_types: dict[str, Any] = {}
    with suppress(NameError, TypeError):  # a user's annotations may name what does not exist at run time
        declared_types = get_type_hints(type(request))
    converted = {}
    for field in fields(request):
        value = getattr(request, field.name)
        declared_type = declared_types.get(field.name)
        if declared_type in (str, bytes, int) and type(value) is not declared_type and value != field.default:
            converted[field.name] = _converted(value, declared_type, field.name)
        elif is_dataclass(value):
            converted[field.name] = with_declared_types(value)
    return replace(request, **converted) if converted else request


def _converted(value: Any, declared_type: type, field_name: str) -> str | bytes | int:
    text = _as_text(value)
    if text is not None:
        if declared_type is str:
            return text
        if declared_type is bytes:
            return text.encode()
        with suppress(ValueError):
            return int(text)
    type_name = declared_type.__name__
    raise BadInput(tr("{field} must be {type}, not {value}.", field=field_name, type=type_name, value=render(value)))
