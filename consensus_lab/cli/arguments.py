"""The types of arguments, and the options, that several commands share."""

import codecs
import math
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.shell_completion import CompletionItem

from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.language.escaping import one_line
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import MOST_DIGITS

if TYPE_CHECKING:
    from consensus_lab.course.classroom.class_list import Student
    from consensus_lab.course.work.assignments import Assignment


class EncodingName(click.types.StringParamType):
    """The name of an encoding in which a program may have saved a text."""

    FOR_OTHER_USES = ("idna", "punycode", "unicode-escape", "raw-unicode-escape", "utf-7")

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        with suppress(LookupError, ValueError):
            "a".encode(value)  # This refuses a codec such as base64, which is not for texts.
            if codecs.lookup(value).name not in self.FOR_OTHER_USES:
                return str(value)
        sentence = "{name} is not the name of a text encoding, such as gbk, big5 or cp1252"
        raise click.BadParameter(tr(sentence, name=cited(str(value))), ctx, param)


class UsualName(click.types.StringParamType):
    """A name that may begin with that of a protocol. The command gets it as the catalog spells it."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        from consensus_lab.plugins.usual_names import spelled_out

        return spelled_out(super().convert(value, param, ctx))


class Name(UsualName):
    """The name of a scenario, a target or a fault script, or the path of its file. The shell completes both."""

    def __init__(self, name: str) -> None:
        self.name = name

    def shell_complete(self, ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
        """Offer the names that begin with the typed text. If there is none, let the shell offer files."""
        from consensus_lab.board.lectures import lecture_files
        from consensus_lab.plugins.catalogue import all_protocols, scenario_files
        from consensus_lab.scenarios.contrast import shipped

        names: list[str] = []
        # SCRIPT, TARGET and SCENARIO are the three instances of this class, defined below.
        if self is SCRIPT:
            names.extend(shipped())  # the fault scripts that come with the course
        else:
            if self is TARGET:
                names.extend(all_protocols())
            names.extend(scenario_files())
        if ctx.info_name == "play":
            names.extend(lecture_files())

        matches = [CompletionItem(name) for name in names if name.startswith(incomplete)]
        return matches or [CompletionItem(incomplete, type="file")]


class Finite(click.FloatRange):
    """A limit of time or memory: a number above 0, and not below `least`, that is neither nan nor inf."""

    def __init__(self, unit: str, least: int = 0) -> None:
        super().__init__(min=least, min_open=least == 0)  # An open range excludes its end.
        self.unit = unit

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        number = super().convert(value, param, ctx)
        if not math.isfinite(number):
            self.fail(f"{value} is not a number of {self.unit}.", param, ctx)
        return number


USUAL_NAME = UsualName()
SCENARIO = Name("scenario")
"""A story, or a trace."""
TARGET = Name("target")
"""A scenario, a protocol, or FILE.py:CLASS."""
SCRIPT = Name("script")
"""A fault script for `contrast`."""

COUNT = click.IntRange(min=0)
POSITIVE = click.IntRange(min=1)
SECONDS = Finite("seconds")
SEED = click.IntRange(0, 10**MOST_DIGITS - 1)
"""A seed, with as many digits as a scenario file allows."""

# The types of the options that limit a student's code while it is graded.
PROCESSOR_TIME = Finite("seconds", least=1)
MEGABYTES = Finite("megabytes", least=100)

PATH = click.Path(path_type=Path)
FILE = click.Path(dir_okay=False, path_type=Path)
FOLDER = click.Path(file_okay=False, path_type=Path)
EXISTING_FILE = click.Path(exists=True, dir_okay=False, path_type=Path)


def together[Function: Callable[..., Any]](*options: Callable[[Any], Any]) -> Callable[[Function], Function]:
    """Combine the decorators of several options into one. The options keep their order in the help text."""

    def add_options(function: Function) -> Function:
        # Python applies stacked decorators from the bottom up, so the last option is added first.
        for add_option in reversed(options):
            function = add_option(function)
        return function

    return add_options


cast_option = click.option(
    "--cast",
    "parameters",
    default="",
    metavar="WORDS",
    help="Parameters for the protocol's cast (its configuration), such as participants=3.",
)
target_with_cast = together(click.argument("target", type=TARGET), cast_option)
hidden_tests_options = together(
    click.option(
        "--tests",
        type=EXISTING_FILE,
        metavar="FILE",
        help="A file of hidden tests, which also count toward the grade (default: the lesson's hidden_tests.py).",
    ),
    click.option("--no-tests", is_flag=True, help="Leave out the hidden_tests.py in the lesson's folder."),
)
encoding_option = click.option(
    "--encoding",
    type=EncodingName(),
    metavar="NAME",
    help="The encoding of the class list, such as gbk (default: UTF-8).",
)
assignment_options = together(
    click.option(
        "--path",
        "whole_path",
        is_flag=True,
        help="Grade the main steps of every unit on the course's path, including an optional one.",
    ),
    click.option(
        "--unit",
        "units",
        multiple=True,
        metavar="NAME",
        help="Grade the main steps of this unit, such as paxos or tree. Separate several names with commas.",
    ),
)
"""The options with which a teacher assigns units instead of a lesson. `assignment_from` reads them."""
coverage_option = click.option(
    "--coverage", is_flag=True, help="Also list which rules ran, in which states, and what they did."
)


def assignment_from(whole_path: bool, units: Sequence[str], hidden_tests: Path | None = None) -> Assignment | None:
    """The assignment that `assignment_options` name, if any. Raises BadInput."""
    if not whole_path and not units:
        return None
    if hidden_tests is not None:
        raise BadInput(tr("hidden tests belong to one lesson, so --tests does not go with --path or --unit"))
    from consensus_lab.course.work.assignments import Assignment  # Most commands need no lessons.

    names = ",".join(units).replace("，", ",").split(",") if units else []
    if not all(name.strip() for name in names):
        raise BadInput(tr("separate the units with commas but no spaces, as in --unit paxos,zab"))
    return Assignment.of(names, with_path=whole_path)


def students_from(class_list: Path | None, encoding: str | None) -> list[Student]:
    """The students that --class and --encoding name, or none. Notes on the list are printed. Raises BadInput."""
    if class_list is None:
        if encoding:
            raise BadInput(tr("--encoding applies only to the class list, so it needs --class"))
        return []
    from consensus_lab.course.classroom.class_list import read_class_list  # Most commands need no class list.

    return read_class_list(class_list, lambda note: click.echo(one_line(note), err=True), encoding or "")
