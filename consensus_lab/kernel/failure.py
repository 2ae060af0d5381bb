"""The error message for a rule that raised: which rule, for which message, which exception, and the line of code.

It is the same in the simulator, in the checker and on a real host.
"""

import dis
import inspect
import traceback
from collections.abc import Iterable
from traceback import FrameSummary
from types import CodeType, FunctionType
from typing import Any

from consensus_lab.kernel.cast import CLIENT, PACKAGE_PREFIX
from consensus_lab.kernel.context import Rule, TimeLimit
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.kernel.message import Address
from consensus_lab.kernel.process import Process
from consensus_lab.kernel.python_errors import error_text
from consensus_lab.language.escaping import shortened

SENDING = {"send", "broadcast"}
"""The methods of a context that take an address."""


class WrongReturn(TypeError):
    """A user's method returned a value that the library cannot use. The message names the method and its line."""


def describe_failure(process: Process, rule: str, happening: str, error: BaseException) -> str:
    """Say what a rule raised, and where: ``rule vote raised ValueError on VoteRequest(T1): oh (mine.py, line 7)``."""
    if isinstance(error, WrongReturn):
        return str(error)
    frame = where_raised(process, rule, error)
    stated_place = getattr(error, "place", None)  # an error may know better where it arose than its traceback does
    where = ""
    if frame:
        place = stated_place or f"{frame.filename}, line {frame.lineno}"
        where = f" ({place})"
    what = shortened(f"{type(error).__name__} on {happening}: {error_text(error)}")
    # A failed assertion of the library is about a value, and says nothing about its type.
    hint = "" if isinstance(error, AssertionError) else _hint_at_return_types(process, frame)
    return f"rule {rule} raised {what}{where}{hint}"


def is_users_file(file: str) -> bool:
    """Whether a file belongs to the user, and not to this package, to Python, or to another installed package."""
    # These folders are found as text and not as paths, because they may be inside a zip file.
    our_folder = __file__.rpartition("kernel")[0]
    standard_library = traceback.__file__.rpartition("traceback")[0]
    is_installed = "site-packages" in file or "dist-packages" in file or file.endswith((".so", ".pyd"))
    is_generated = file.startswith("<")  # such as <string>
    return not is_installed and not is_generated and not file.startswith((our_folder, standard_library))


def last_own_line(error: BaseException, files: set[str]) -> FrameSummary | None:
    """The last line of the traceback that is in these files, or in a helper file of the user's that they called."""
    return _last_own(traceback.extract_tb(error.__traceback__), files)


def stuck_line(error: BaseException, files: set[str]) -> FrameSummary | None:
    """Like `last_own_line`, for code that the time limit has stopped. None if no call of that code was stuck.

    This line is inside the endless loop, whereas the traceback may end in a harmless function that the loop has called.
    """
    if not isinstance(error, TimeLimit):
        return None
    frames = [FrameSummary(file, number, function) for file, number, function in reversed(error.stuck_at)]
    return _last_own(frames, files)


def _last_own(frames: Iterable[FrameSummary], files: set[str]) -> FrameSummary | None:
    last_line = None
    is_own_code = False
    for frame in frames:
        is_called_helper = is_own_code and is_users_file(frame.filename)
        is_own_code = frame.filename in files or is_called_helper
        if is_own_code:
            last_line = frame
    return last_line


def where_raised(process: Process, rule: str, error: BaseException) -> FrameSummary | None:
    """The line of the traceback that the author of the process most likely needs to see.

    That is seldom the very last line, because the author's code may have called the library, which then raised.
    """
    given_code = getattr(process, "given_code", ())  # such as a student's recipe, which a process of ours runs
    methods_of_class = vars(type(process)).values()
    rule_method = getattr(type(process), rule, None)  # it may be inherited from another file
    for methods in (given_code, methods_of_class, [rule_method]):
        files = files_of(methods)
        line = stuck_line(error, files) or last_own_line(error, files)
        if line:
            return line
    all_lines = traceback.extract_tb(error.__traceback__)
    return all_lines[-1] if all_lines else None


def unknown_receiver_error(
    to: Address, addresses: Iterable[Address], process: Process, rule: Rule | None
) -> ValueError:
    """The error for a message to a node that does not exist."""
    error = ValueError(f"it sends to {to!r}, which is neither {CLIENT!r} nor one of {', '.join(addresses)}")
    # The mistake is noticed only after the rule has returned, so the traceback has no line of the rule.
    error.place = _place_of_send(to, process, rule.method if rule else "")  # type: ignore[attr-defined]
    return error


def _place_of_send(to: Address, process: Process, rule: str) -> str:
    """Guess where a rule sends to this address: in the line that spells it out, or in the first method that sends."""
    # Of the rule and the methods that it calls, keep those whose code mentions `send` or `broadcast`.
    sending_methods = [code for code in reached(process, rule) if SENDING & set(code.co_names)]
    for code in sending_methods:
        for instruction in dis.get_instructions(code):
            if instruction.opname == "LOAD_CONST" and instruction.argval == to and instruction.positions:
                return f"{code.co_filename}, line {instruction.positions.lineno}"
    if sending_methods:
        return f"{sending_methods[0].co_filename}, {sending_methods[0].co_name}"
    return f"in {type(process).__name__}"


def reached(process: Process, rule: str) -> list[CodeType]:
    """The code of a rule and of the methods that it names, directly or through others. Subclasses come first."""
    methods: list[tuple[str, CodeType]] = []
    for cls in type(process).__mro__:
        for name, attribute in vars(cls).items():
            if isinstance(attribute, FunctionType):
                methods.append((name, inspect.unwrap(attribute).__code__))

    reached_names: set[str] = set()
    new_names = {rule}
    while new_names:
        reached_names |= new_names
        used_names: set[str] = set()
        for name, code in methods:
            if name in new_names:
                used_names.update(code.co_names)
        new_names = used_names - reached_names
    return [code for name, code in methods if name in reached_names]


def _hint_at_return_types(process: Process, frame: FrameSummary | None) -> str:
    """A question to append to the report: ``; is what Mine.perform returns of type Reply?``. It may be empty.

    If the library raises although no line of a user's class is running, one of the class's methods has probably
    returned something that the library cannot use.
    """
    cls = type(process)
    methods = [method for method in vars(cls).values() if isinstance(method, FunctionType)]
    if frame is None or frame.filename in files_of(methods) or cls.__module__.startswith(PACKAGE_PREFIX):
        return ""
    annotations = {method.__qualname__: signature_of(method).return_annotation for method in methods}
    questions = []
    for method_name, annotation in annotations.items():
        if annotation not in ("None", inspect.Signature.empty):
            questions.append(f"what {method_name} returns of type {annotation}")
    if not questions:
        return ""
    return f"; is {' and '.join(questions)}?"


def leads(process: Process) -> bool:
    """Whether a process believes that it leads. False if a user's property `leads` raises."""
    try:
        return bool(process.leads)
    except Exception, TimeLimit:
        return False


def files_of(methods: Iterable[Any]) -> set[str]:
    """The files that contain these methods. Attributes that are not functions are ignored."""
    return {inspect.unwrap(method).__code__.co_filename for method in methods if isinstance(method, FunctionType)}
