"""Python's own errors in plain words, for somebody who has not met them before.

Python's message stays in front of ours, because that is what a student can search for. It is replaced only where it
would mislead: see `error_text`. An error that is not known here gets no words, because a guess may be wrong.
"""

import dataclasses
import re
import sys
import traceback
import unicodedata
from collections.abc import Iterator
from difflib import get_close_matches
from enum import Enum, EnumType
from types import FrameType

from consensus_lab.kernel.context import CALLS
from consensus_lab.kernel.process import Process
from consensus_lab.language.sentences import tr

LOOK_ALIKES = dict(zip("“”„‘’–—−。、【】", '"""\'\'---.,[]', strict=True))
"""Maps the characters that word processors and input methods insert to the plain ones that Python needs.

The full-width forms of ASCII characters are not listed, because Unicode's normalization finds them.
"""

LAZY_IMPORT = re.compile(r"lazy +(?:import|from) ")
UNPACKING = re.compile(r"\w+ unpacking cannot be used in (?:dict )?comprehension")
BUILT_IN_SINCE_3_15 = ("frozendict", "sentinel", "ImportCycleError", "__lazy_import__")

LONGEST_ERROR = 1_000
"""A longer message quotes a long input, on which our regular expressions would take minutes."""


def error_text(error: BaseException) -> str:
    """The error's own text, or ours where that would mislead."""
    if isinstance(error, TypeError):
        # Python's text counts `self` among the arguments, although the student did not write it.
        call = re.match(r"Context\.(\w+)\(\) ", str(error))
        if call and call[1] in CALLS:  # CALLS has the right form of each call, such as "ctx.reply(message)"
            method = call[1]
            return tr("these arguments do not fit ctx.{name}: write {call}", name=method, call=CALLS[method])
        name_clash = _clash_with_process(error)
        if name_clash:
            return name_clash
    if isinstance(error, OSError) and "reading from stdin" in str(error):  # pytest's text recommends one of its options
        return tr("input() cannot be used here, because there is no keyboard input while the tests run")
    if isinstance(error, SyntaxError):
        return error.msg  # its full text would repeat the file and the line
    if isinstance(error, ImportError):
        return str(error).replace(f" ({error.path})", "")  # A student would look for the mistake in that file.
    return str(error)


def _clash_with_process(error: TypeError) -> str:
    """If `@dataclass` has rejected a process because a field has a name such as `role`, say so. Otherwise return "".

    `Process` declares that name first, so the field moves in front of all others. Python then blames the order of the
    fields, although the student has written them in the right order.
    """
    if "follows default argument" not in str(error):
        return ""
    for process_class in _processes_being_made(error):
        for field in dataclasses.fields(process_class):
            if field.name in Process.__annotations__:
                return tr(
                    "{process} cannot have a field named {name}, because Process uses that name: rename the field",
                    process=process_class.__name__,
                    name=field.name,
                )
    return ""


def _processes_being_made(error: TypeError) -> Iterator[type[Process]]:
    """The subclasses of `Process` that `@dataclass` was working on when it raised this error."""
    for frame, _ in traceback.walk_tb(error.__traceback__):
        if frame.f_globals is vars(dataclasses):
            for value in frame.f_locals.values():
                if isinstance(value, type) and issubclass(value, Process):
                    yield value


def explained(sentence: str, error: BaseException) -> str:
    """A sentence about this error, followed by the advice on it."""
    if str(error) and not isinstance(error, SyntaxError):
        sentence = sentence.replace(str(error), error_text(error))
    advice = advice_on(error)
    if not advice or advice in sentence:
        return sentence
    return followed(sentence, advice)


def advice_on(error: BaseException) -> str:
    """The likely cause of an error, or else what it means. The result is empty if the error is not known here."""
    is_ours = type(error).__module__.startswith("consensus_lab.")
    if is_ours and error.__cause__ is not None:  # it only reports another error
        return advice_on(error.__cause__)
    text = f"{type(error).__name__}: {error_text(error)}"
    if len(text) > LONGEST_ERROR:
        return ""
    if is_feature_of_3_15(error):
        return _advice_on_version()
    if isinstance(error, TypeError | AttributeError) and re.search("'coroutine'|coroutine object", text):
        return tr("Is an await missing?")
    if isinstance(error, AttributeError | NameError):
        advice = _advice_on_name(error)
        if advice:
            return advice
    invalid_character = re.match(r"SyntaxError: invalid .*U\+([0-9A-F]{4,6})", text)
    if invalid_character:
        code_point = int(invalid_character[1], 16)
        return _advice_on_character(chr(code_point))

    advice_by_pattern = _advice_on_syntax() if isinstance(error, SyntaxError) else _advice_on_runtime_errors()
    for pattern, advice in advice_by_pattern.items():
        match = re.search(pattern, text)
        if match:
            return advice.format(**match.groupdict())
    return ""


def is_feature_of_3_15(error: BaseException) -> bool:
    """Whether Python 3.14 has failed on a lazy import, on unpacking in a comprehension, or on a built-in of 3.15."""
    if sys.version_info >= (3, 15):
        return False
    if isinstance(error, SyntaxError):
        return bool(LAZY_IMPORT.match(error.text or "") or UNPACKING.match(error.msg))
    return isinstance(error, NameError) and error.name in BUILT_IN_SINCE_3_15


def _advice_on_version() -> str:
    if sys.platform == "emscripten":
        return tr("That needs Python 3.15, but this page runs Python 3.14. Write it in another way here.")
    return tr("That needs Python 3.15, but this is Python 3.14.")


def needs_newer_python(message: str) -> bool:
    """Whether `explained` has found that the error in this message comes from Python's version."""
    return _advice_on_version() in message


def followed(sentence: str, advice: str) -> str:
    """Join a sentence and its advice. The sentence gets a full stop if it has none, as Python's messages do not."""
    if not sentence.endswith((".", "?", "!", "。", "？")):
        sentence = tr("{happened}.", happened=sentence)
    return f"{sentence} {advice}"


def _advice_on_name(error: AttributeError | NameError) -> str:
    """Say what an unknown name was probably meant to be. The result is empty if nothing fits."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    name = error.name
    if not name or not frames:
        return ""
    variables = _variables_at_end_of(frames)
    if isinstance(error, AttributeError):
        intended = _intended_attribute(error.obj, name, variables)
        return tr("Did you mean {name}?", name=intended) if intended else ""

    frame = frames[-1]
    line = traceback.extract_tb(error.__traceback__)[-1].line or ""
    owners = _owners_of(name, variables, frame.f_globals)
    is_used_as_module = name in sys.stdlib_module_names and f"{name}." in line
    if is_used_as_module and "self" not in owners:
        return tr("If you meant Python's module, add the line `import {name}`.", name=name)
    if len(owners) > 1:  # a guess could lead to code that runs, and silently reads the wrong value
        return tr("Several objects here have .{name}, so write the one that you mean before the dot.", name=name)
    intended = f"{owners[0]}.{name}" if owners else _similar(name, [*variables, *frame.f_globals, *frame.f_builtins])
    return tr("Did you mean {name}?", name=intended) if intended else ""


def _variables_at_end_of(frames: list[FrameType]) -> dict[str, object]:
    """The variables of the last frame. A lambda or a generator also gets those of the function around it."""
    innermost = frames[-1].f_code.co_qualname
    variables: dict[str, object] = {}
    for frame in frames:
        if frame is frames[-1] or innermost.startswith(f"{frame.f_code.co_qualname}.<locals>."):
            variables.update(frame.f_locals)
    return variables


def _owners_of(name: str, variables: dict[str, object], module: dict[str, object]) -> list[str]:
    """The variables, their fields and the module's enums that have this attribute, such as `heard.vote` for `sid`."""
    reachable = dict(variables)
    for variable, value in variables.items():
        reachable.update({f"{variable}.{field}": held for field, held in _fields_of(value).items()})
    owners = [owner for owner, value in reachable.items() if _has_own_attribute(value, name)]
    enums = [enum for enum, value in module.items() if isinstance(value, EnumType) and name in value.__members__]
    return owners + enums


def _fields_of(value: object) -> dict[str, object]:
    """The public fields of an object. Its properties are left out, because reading one would run code."""
    if dataclasses.is_dataclass(value):
        names = [field.name for field in dataclasses.fields(value)]
    else:
        names = list(getattr(value, "_fields", ()))  # those of a named tuple
    fields = {name: getattr(value, name, None) for name in names} | dict(getattr(value, "__dict__", {}))
    return {name: held for name, held in fields.items() if not name.startswith("_")}


def _has_own_attribute(value: object, name: str) -> bool:
    """Python's own attributes don't count. Whoever writes `count` or `value` does not mean a list's or an enum's."""
    if isinstance(value, Enum) or name not in dir(value):
        return False
    return not any(name in vars(base) for base in type(value).__mro__ if base.__module__ == "builtins")


def _intended_attribute(owner: object, name: str, variables: dict[str, object]) -> str:
    """What was probably meant instead of an attribute that `owner` lacks."""
    if name in dir(owner):  # the name exists, so it is not misspelled
        return ""
    # Students mix up `self` and `ctx`. For an attribute of any other object, neither is a good guess.
    for written, other in (("self", "ctx"), ("ctx", "self")):
        if written in variables and owner is variables[written] and name in dir(variables.get(other)):
            return f"{other}.{name}"
    return _similar(name, dir(owner))


def _similar(name: str, known_names: list[str]) -> str:
    """The known name of which this one is probably a misspelling, if there is one."""
    if name in known_names:
        return ""
    candidates = [known for known in known_names if not known.startswith("_") and may_stand_for(name, known)]
    similar = get_close_matches(name, candidates, n=1, cutoff=0.75)
    return similar[0] if similar else ""


def may_stand_for(written: str, known: str) -> bool:
    """Whether a known name may be suggested. Whoever writes `ballot` wants a value, and not the class `Ballot`."""
    return not (written[0].islower() and known[0].isupper())


def _advice_on_character(character: str) -> str:
    """Explain a character that Python does not accept in code. Usually it was pasted from a document."""
    plain = LOOK_ALIKES.get(character) or unicodedata.normalize("NFKC", character)
    if plain == " ":
        return tr("This line has a special space character, as pasted text often does. Retype its spaces.")
    if not character.isprintable():
        return tr("This line has an invisible character, as pasted text often does. Retype the line.")
    if plain.isascii():
        return tr("It only looks like the plain {plain} that Python needs, so replace it.", plain=plain)
    return tr("Python allows {found} only in a comment or between quotes.", found=character)


def _advice_on_syntax() -> dict[str, str]:
    """The advice for a SyntaxError in the reader's current language, by a pattern in Python's message."""
    return {
        "^TabError": tr("The indentation mixes tabs and spaces. Use only spaces, four for each level."),
        "expected an indented": tr("After a line that ends with a colon, indent the next by four more spaces."),
        "unexpected indent": tr("This line is indented too far. Line it up with the other lines of its block."),
        "unindent does not": tr("This line's indentation matches no block above it. Line it up with its own block."),
        "was never closed": tr("A bracket opens in this line, and its closing bracket is missing."),
        "unmatched|does not match": tr("A closing bracket in this line has no matching opening bracket."),
        "unterminated .*string": tr("A string begins with a quote in this line, and its closing quote is missing."),
        "expected ':'": tr("A line that begins with if, else, for, while or def must end with a colon."),
        "'=='": tr("A single = assigns a value, and == compares two values."),
        "outside function": tr("This line is not inside a method. Indent it further than the def above it."),
        "outside async": tr("await works only in a method that begins with async def."),
        "invalid syntax$": tr("Python cannot read this line. Check its brackets, commas, colons and spelling."),
    }


def _advice_on_runtime_errors() -> dict[str, str]:
    """The advice for all other errors, by a pattern in Python's message, whose named groups fill the placeholders.

    The first pattern that matches counts, so the specific ones come first.
    """
    return {
        r"^UnboundLocalError.*?'(?P<name>\w+)'": tr("{name} is used before this method has given it a value."),
        r"^(Type|Attribute)Error.*'NoneType'": tr("A value here is None: it is not set, or a call returned nothing."),
        r"'frozenset' .* '(add|update|remove|discard)'": tr("A frozenset cannot be changed. Use |= or -= with a set."),
        r"'tuple' .* '(append|extend)'": tr("A tuple cannot be changed. Write x += (item,) to get a longer one."),
        r"^FrozenInstanceError": tr(
            "A message or a record cannot be changed. Create a new one with the values you need."
        ),
        **_advice_on_calls(),
        r"'(frozen)?set' object is not subscriptable": tr("A set has no positions, so it does not support [...]."),
        r"object is not subscriptable": tr(
            "This value does not support [...]. If you meant one of its fields, read it with a dot."
        ),
        r"is not iterable|has no len\(\)": tr("This needs a collection, such as a tuple or a set, but got one value."),
        r"for \|=?: '(frozen)?set' and": tr("A set can be joined only with a set, so put the item in braces."),
        r"not supported between instances of '(?P<name>\w+)' and '(?P=name)'": tr(
            "Values of the class {name} have no order. Compare one of their fields, as in max(items, key=...)."
        ),
        r"unsupported operand|not supported between|only concatenate": tr(
            "These two types of values cannot be combined."
        ),
        r"unhashable type": tr("A list, set or dict cannot be in a set, or be a key. Use a tuple or a frozenset."),
        r"values to unpack|cannot unpack": tr("The number of variables does not match the number of values."),
        r"^KeyError: (?P<key>.{1,60})$": tr(
            "The key {key} does not exist. If it may be missing, check for it first with the 'in' operator."
        ),
        r"^IndexError: .*(range|empty)": tr("There is no item at this position. The first one is at 0."),
        r"^ValueError: (max|min)\(\).* empty": tr("The collection is empty here. If that can happen, handle it first."),
        r"changed size during iteration": tr(
            "The loop changes the collection that it iterates over. Loop over a copy: list(...)."
        ),
        r"^RecursionError": tr("A method calls itself forever, or several methods keep calling each other."),
    }


def _advice_on_calls() -> dict[str, str]:
    """The part of that table which is about a call and its arguments."""
    return {
        r"missing 1 required .*: 'ctx'": tr("This method needs ctx as its last argument."),
        r"(?P<name>\w+)(\.__\w+__)?\(\) missing .*: (?P<lacking>'.*)": tr("{name}(...) also needs {lacking}."),
        r"^TypeError: (?P<name>[A-Z]\w*)\(\) takes no arguments": tr(
            "The class {name} has no constructor. If it is a message, write @message above it."
        ),
        r"takes .* positional .* given": tr("The call has too many arguments. Python counts self as one."),
        r"unexpected keyword argument '(?P<name>\w+)'": tr("This call has no parameter called {name}."),
        r"(?P<name>\w+)\(\) needs a function, and not": tr(
            "Pass the function and its arguments separately: for the call f(x), write await {name}(f, x)."
        ),
        r"object is not callable": tr(
            "Parentheses follow a value that is not a function. If you meant the value itself, remove them."
        ),
        r"^TypeError.*'\w*(method|function)'": tr("A method is used without being called. Add parentheses."),
    }
