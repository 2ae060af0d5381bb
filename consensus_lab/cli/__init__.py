"""The command line. Each command has its own module, which is imported only when that command is used.

Begin with `main` in this module, and then read a command such as `run.py`. This is `consensus-lab run ping/answered`:

    >>> from click.testing import CliRunner
    >>> from consensus_lab.cli import main
    >>> result = CliRunner().invoke(main, ["run", "ping/answered"])
    >>> for line in result.output.splitlines():
    ...     if "decided" in line:
    ...         print(line.strip())
    caller       decided Success(A1)
    server       undecided

The short help texts are here, so that `consensus-lab --help` needs none of those modules and starts at once.

This module also has what every command needs: the decorators that declare it, the ways to end with an error, and the
functions that adapt its output to the terminal's encoding and width.
"""

import atexit
import codecs
import errno
import gc
import importlib
import io
import os
import re
import shutil
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from typing import Any, NoReturn, TextIO

import click
import click.utils
from click import unstyle

from consensus_lab.exit_codes import ExitCode
from consensus_lab.installation import package_version, python_command
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import choose, languages, temporary_choice
from consensus_lab.language.escaping import guard_streams
from consensus_lab.language.line_breaks import breaks, columns
from consensus_lab.language.typed_commands import runnable

HEADINGS = {
    "Watch": {
        "play": "Step through a story or a trace interactively.",
        "scenarios": "List the stories, which are scripted runs of a protocol.",
        "run": "Print a story's steps, or run it as real processes.",
        "replay": "Replay a recorded trace against the current code.",
        "contrast": "Compare how the protocols handle the same faults.",
    },
    "Learn": {
        "site": "Serve the course locally and open it in a browser.",
        "learn": "Work through a lesson, with hints and solutions.",
        "grade": "Grade one student's lesson or file of exercises.",
        "pytest": "Run the pytest that can import consensus_lab.",
        "python": "Run the Python that can import consensus_lab.",
        "completion": "Print the completion script for your shell.",
    },
    "Check": {
        "check": "Model-check a protocol by exploring every schedule.",
        "fuzz": "Run a protocol many times with random faults.",
        "lint": "Find clocks, random numbers and other hidden inputs.",
        "linearizable": "Check whether a history of client calls is linearizable.",
    },
    "Teach": {
        "new": "Create starter files for your own protocol or lesson.",
        "lesson": "Check your own lesson before you give it to students.",
        "problems": "Generate a problem sheet and its answer key.",
        "kit": "Hand out the course or a lesson, or create an autograder.",
        "sweep": "Grade a class (sweep submissions), or run many checks.",
    },
}
"""The commands of this package with their short help texts, as `--help` lists them."""
EXIT_CODES = (
    "0    success",
    "1    a check failed: an invariant was violated or a test failed",
    "2    invalid input; the message says what is wrong and what is allowed",
    "3    inconclusive: stopped by a limit or Ctrl-C, or not fully checked",
    "130  any other command was interrupted with Ctrl-C",
    "141  the output was closed early, for example by `| head`",
)

COMMAND = "consensus-lab "
"""How every command line begins."""
EXPANDED_ON_WINDOWS = re.compile(r"[$%~*?\[]")
"""The characters of variables, home folders and file patterns."""
START_TIME_KEY = f"{__name__}.begun"
"""The key in `click.Context.meta` for the time at which the command began."""
EARLY_PROCESS_KEY = f"{__name__}.early_process"
"""The key in `click.Context.meta` for the process that was started for the tests of `grade`, if there is one."""
CHECK_KEY = f"{__name__}.check"
"""The key in `click.Context.meta` for a function that checks the whole command line before the command begins."""

# Python collects garbage once more when it exits, which takes half a second after a large search. This skips that.
atexit.register(gc.freeze)


def commands_by_heading() -> dict[str, dict[str, str]]:
    """Return the short help texts of all commands, by heading and name.

    A subject of the course, such as ZooKeeper, may bring commands of its own. They come after those in HEADINGS.
    """
    from consensus_lab.cli.subject_commands import subject_commands

    by_heading = {heading: dict(summaries) for heading, summaries in HEADINGS.items()}
    for name, command in subject_commands().items():
        summaries = by_heading.setdefault(command.heading, {})
        summaries[name] = command.summary
    return by_heading


def all_commands() -> dict[str, str]:
    """Return the short help text of each command, by its name."""
    summaries: dict[str, str] = {}
    for under_one_heading in commands_by_heading().values():
        summaries.update(under_one_heading)
    return summaries


def _load_command(name: str) -> click.Command | None:
    """Import the command with this name, which is ours or a subject's. Return None if there is no such command."""
    is_ours = any(name in commands for commands in HEADINGS.values())
    if is_ours:
        our_command: click.Command = importlib.import_module(f"{__name__}.{name}").command
        return our_command

    from consensus_lab.cli.subject_commands import subject_commands

    declaration = subject_commands().get(name)
    if declaration is None:
        return None
    module = importlib.import_module(declaration.module)
    command: click.Command = getattr(module, declaration.attribute)
    return command


def _must_stay_verbatim(arguments: list[str]) -> bool:
    """Return whether click would expand these arguments on Windows, although their command takes them as data.

    There, click expands variables and file patterns even between quotes. A command opts out with the attribute
    `takes_arguments_verbatim`. Most of our own commands take files, and rely on the expansion.
    """
    if not any(EXPANDED_ON_WINDOWS.search(argument) for argument in arguments):
        return False
    from consensus_lab.cli.subject_commands import subject_commands

    # Only the option --lang and its value can come before the name of a command.
    names = (word for word in arguments if not word.startswith("-") and word not in languages())
    name = next(names, "")
    may_opt_out = name in ("pytest", "python") or name in subject_commands()
    command = _load_command(name) if may_opt_out else None
    while isinstance(command, click.Group):
        command = command.commands.get(next(names, ""))
    return bool(getattr(command, "takes_arguments_verbatim", False))


def _start_tests_early(ctx: click.Context, args: list[str]) -> None:
    """If `grade` is about to be imported, start the process for its tests, so that both do their imports at once."""
    needs_tests = args[0] == "grade" and not {"-h", "--help", "--again", "--debug", "--step"}.intersection(args)
    is_imported = f"{__name__}.grade" in sys.modules
    is_completing = ctx.resilient_parsing  # A shell asks how the command line could go on.
    if needs_tests and not is_imported and not is_completing:
        from consensus_lab.grading.runner.launcher import start_early

        ctx.meta[EARLY_PROCESS_KEY] = ctx.with_resource(start_early())


class LazyGroup(click.Group):
    """Imports the module of a command when it is used. Reports bad input and input/output errors as one sentence."""

    def main(self, *args: Any, **kwargs: Any) -> Any:
        """Run a command line. Its language ends with it, which matters to a program that runs several of them."""
        with temporary_choice():
            kwargs.setdefault("windows_expand_args", not _must_stay_verbatim(sys.argv[1:]))
            return super().main(*args, **kwargs)

    def list_commands(self, ctx: click.Context) -> list[str]:
        return list(all_commands())

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        command = _load_command(cmd_name)
        if command is not None:
            add_language_option(command)
        return command

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        """Find the command that these arguments name. After a typing error, suggest the commands that are similar."""
        _start_tests_early(ctx, args)
        try:
            return super().resolve_command(ctx, args)
        except click.UsageError as error:
            from consensus_lab.user_code.user_files import nearest

            message = error.message
            similar_names = nearest(args[0], all_commands())
            if similar_names:
                suggestions = " or ".join(repr(name) for name in similar_names)
                message += f" Did you mean {suggestions}?"
            raise click.UsageError(message, ctx) from None

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the commands under their headings, with all help texts beginning in the same column."""
        name_width = max(len(name) for name in all_commands())
        for heading, summaries in commands_by_heading().items():
            rows = [(name.ljust(name_width), summary) for name, summary in summaries.items()]
            with formatter.section(heading):
                formatter.write_dl(rows)

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the examples without click's indentation, or they would seem to belong to the last heading."""
        formatter.write_paragraph()
        formatter.write_text(self.epilog or "")

    def invoke(self, ctx: click.Context) -> object:
        """Run a command, and turn the errors that a user can cause into a sentence and an exit code."""
        ctx.meta[START_TIME_KEY] = time.monotonic()
        restart_with_graders_hash_seed()  # only for a command that repeats a failed test case
        print_plainer_signs()  # from here on, ✓ is printed as + if the output cannot encode it
        choose()  # selects the user's language
        try:
            return self._invoke_and_flush(ctx)
        except KeyboardInterrupt, click.Abort:  # Click raises Abort for Ctrl-C at a prompt.
            click.echo("\nconsensus-lab: interrupted", err=True)
            ctx.exit(ExitCode.INTERRUPTED)
        except OSError as error:
            _discard_buffered_output()
            if error.errno == errno.EPIPE:  # The reader has gone, as after `| head`. Other programs are silent, too.
                ctx.exit(ExitCode.CLOSED_PIPE)
            fail(f"{error.filename or 'standard output'}: {error.strerror or error}")
        except BadInput as error:
            fail(str(error), ExitCode.BAD_INPUT)
        except Exception, SystemExit:
            raise  # Let these pass at once. The next clause would also catch them, and it has a slow import.
        except BaseException as error:
            # Our time limit stops a user's endless loop with a BaseException. If this is one, say where the loop was.
            from consensus_lab.user_code.time_limit import stopped_at

            explanation = stopped_at(error)
            if explanation is None:
                raise
            fail(explanation)

    def _invoke_and_flush(self, ctx: click.Context) -> object:
        """Flush after the command, so that a write error is raised here and not while the interpreter shuts down."""
        try:
            return super().invoke(ctx)
        finally:
            if sys.stdout is not None:  # It is None if standard output was closed before the start.
                sys.stdout.flush()


def _discard_buffered_output() -> None:
    """Redirect standard output to the null device, or the interpreter's last flush would fail again."""
    with suppress(OSError, ValueError):
        null_device = os.open(os.devnull, os.O_WRONLY)
        os.dup2(null_device, sys.stdout.fileno())


def restart_with_graders_hash_seed() -> None:
    """If this command repeats a test case that failed in the grader, restart Python with the grader's hash seed.

    The hash seed decides the order in which a set is iterated. With another seed, a student's rule that loops over a
    set could behave differently, and the failure might not repeat. Call this before the command's module is imported,
    or the slow imports would be done twice.
    """
    arguments = {argument.partition("=")[0] for argument in sys.argv[1:]}  # "--step=3" counts as "--step"
    repeats_a_case = "grade" in arguments and arguments & {"--again", "--debug", "--step"}
    if not repeats_a_case or os.environ.get("PYTHONHASHSEED") == "0":
        return

    os.environ["PYTHONHASHSEED"] = "0"
    replace_process(python_command("-m", "consensus_lab", *sys.argv[1:]))


def replace_process(command: list[str]) -> NoReturn:
    """Run another program in place of this one, with the same streams. Its exit code becomes ours."""
    if os.name != "nt":
        os.execv(command[0], command)

    import signal
    import subprocess

    # Windows cannot replace a process, so this one waits for the new one. Both get Ctrl-C, but only the new one acts.
    signal.signal(signal.SIGINT, lambda *_: None)
    sys.exit(subprocess.call(command))


def command_start_time() -> float:
    """Return the `time.monotonic` at which the running command began, or the present time outside of a command.

    A time limit counts from this moment, because the user waits for the imports and preparations, too.
    """
    context = click.get_current_context(silent=True)
    if context is None or START_TIME_KEY not in context.meta:
        return time.monotonic()
    start_time: float = context.meta[START_TIME_KEY]
    return start_time


def was_given(option: str) -> bool:
    """Return whether the user has typed this option of the running command, even if with its default value."""
    context = click.get_current_context(silent=True)
    if context is None:
        return False
    return context.get_parameter_source(option) is click.core.ParameterSource.COMMANDLINE


def is_terminal(stream: TextIO | None) -> bool:
    """Return whether this stream is a terminal. A standard stream is None if it was closed before the start."""
    return stream is not None and stream.isatty()


def _select_language(ctx: click.Context, param: click.Parameter, language: str | None) -> None:
    """Switch to the language of the option --lang. Click calls this before the command does anything."""
    if not language:
        return
    if language not in languages():
        raise click.BadParameter(f"{language!r} is not one of {', '.join(languages())}.", ctx, param)
    choose(language)


language_option = partial(click.option, "--lang", expose_value=False, is_eager=True, callback=_select_language)


def add_language_option(command: click.Command) -> None:
    """Let a command and its subcommands accept --lang. Only the help of `consensus-lab` itself shows the option."""
    has_option = any(param.name == "lang" for param in command.params)
    if not has_option:
        add_option = language_option(hidden=True)
        add_option(command)
    if isinstance(command, click.Group):
        for subcommand in command.commands.values():
            add_language_option(subcommand)


# -- declaring commands ------------------------------------------------------------------------------------------------


def examples_section(*examples: str) -> str:
    """Format the examples for the end of a help text. The program's name is put before those that lack it."""
    command_lines = [example if COMMAND in example else COMMAND + example for example in examples]
    return help_section("Examples", *command_lines)


def help_section(heading: str, *lines: str) -> str:
    """Format a heading and indented lines for a help text."""
    indented = [f"  {line}" for line in lines]
    # Click does not reflow a paragraph that begins with the character \b.
    return "\n".join(["\b", f"{heading}:", *indented])


class Command(click.Command):
    """A command whose options can ask for a check of all its parameters together, as those for outputs do."""

    def invoke(self, ctx: click.Context) -> object:
        if CHECK_KEY in ctx.meta:
            ctx.meta[CHECK_KEY](ctx)
        return super().invoke(ctx)


def command_with_examples(
    *examples: str, fine_print: str = "", cls: type[click.Command] = Command, **settings: Any
) -> Callable[[Callable[..., None]], click.Command]:
    """Declare a command whose help ends with any fine print and these examples. The `settings` go to click."""
    epilog = f"{fine_print}\n\n{examples_section(*examples)}".lstrip("\n")
    return click.command(cls=cls, epilog=epilog, **settings)


class Group(click.Group):
    """A command that has subcommands, such as `learn`."""

    command_class = Command

    def subcommand(self, short_help: str, *examples: str) -> Callable[[Callable[..., None]], click.Command]:
        """Declare a subcommand. Click names it after the function, without an ending ``_command``."""
        return self.command(short_help=short_help, epilog=examples_section(*examples))


def group_with_examples(
    *examples: str, cls: type[Group] = Group, **settings: Any
) -> Callable[[Callable[..., None]], Group]:
    """Declare a command with subcommands whose help ends with these examples."""
    return click.group(cls=cls, epilog=examples_section(*examples), **settings)


MAIN_EXAMPLES = examples_section("play", "run two-phase-commit/commits", "learn list")


@click.group(
    cls=LazyGroup,
    context_settings={"help_option_names": ["-h", "--help"]},
    epilog=MAIN_EXAMPLES + "\n\n" + help_section("Exit codes", *EXIT_CODES),
)
@click.version_option(package_version(), prog_name="consensus-lab")
@language_option(
    metavar="LANGUAGE",
    help="Language of the narration, the interface and grading reports: en for English or zh for Chinese "
    "(default: from your locale). This option can also follow the command.",
)
def main() -> None:
    """Learn consensus protocols: step through them, inject faults, check them, and write their rules yourself."""


# -- ending with an error ----------------------------------------------------------------------------------------------


def fail(sentence: str, code: ExitCode = ExitCode.FAILED) -> NoReturn:
    """Print this sentence on standard error and exit."""
    click.echo(f"consensus-lab: {sentence}", err=True)
    sys.exit(code)


@contextmanager
def exit_on(*errors: type[Exception], code: ExitCode = ExitCode.FAILED, where: str = "") -> Iterator[None]:
    """If the block raises one of these errors, print `where` followed by the error's message, and exit."""
    try:
        yield
    except errors as error:
        fail(f"{where}{error}", code)


@contextmanager
def as_bad_input(*errors: type[Exception], where: str = "") -> Iterator[None]:
    """If the block raises one of these errors, raise BadInput instead, because the user's input has caused it."""
    try:
        yield
    except errors as error:
        raise BadInput(f"{where}{error}") from None


# -- characters that the output cannot encode --------------------------------------------------------------------------
# On Windows, output that goes to a file or a pipe is often in an encoding that lacks ✓ and →. We print + and > there.

PLAINER = {
    # marks and punctuation
    "✓": "+", "✗": "x", "·": ".", "…": "~", "–": "-", "×": "x", "→": ">", "↔": "=", "∅": "0",
    "“": '"', "”": '"', "‘": "'", "’": "'",
    # the lines of drawings
    "─": "-", "│": "|", "├": "|", "┤": "|", "┆": ":", "╌": "-", "▶": ">", "◀": "<",
    # the bars of a small chart
    "▁": "_", "▂": "_", "▃": ".", "▄": ".", "▅": "-", "▆": "-", "▇": "^", "█": "^",
}  # fmt: skip
"""The ASCII replacement for each special character that we print."""


def plainer(error: UnicodeError) -> tuple[str, int]:
    """Handle an encoding error for `codecs`: return the replacement text, and the index at which to continue."""
    if not isinstance(error, UnicodeEncodeError):
        raise error
    unencodable = error.object[error.start : error.end]
    replacement = "".join(PLAINER.get(character, "?") for character in unencodable)
    return replacement, error.end


codecs.register_error("plainer", plainer)


def with_plainer_signs(text: str, encoding: str) -> str:
    """Replace the characters that an encoding lacks, for a stream that is not ours to reconfigure."""
    return text.encode(encoding, "plainer").decode(encoding)


def print_plainer_signs() -> None:
    """Make standard output and standard error replace the characters that their encoding lacks, such as ✓ by +.

    From here on they also escape control characters such as ESC, so that a user's text cannot control the terminal.
    """
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, io.TextIOWrapper):
            stream.reconfigure(errors="plainer")
    guard_streams(for_terminal=partial(runnable, from_any_folder=True))
    # For a Windows console and for ASCII output, click would open streams of its own, which escape nothing. So we
    # replace the two private functions with which click gets its streams.
    click_globals = vars(click.utils)
    click_globals["_default_text_stdout"] = lambda: sys.stdout
    click_globals["_default_text_stderr"] = lambda: sys.stderr


# -- wrapping lines ----------------------------------------------------------------------------------------------------
# A terminal gets lines that are wrapped between words to fit its width. Files and pipes get them whole.

STYLE = re.compile(r"(\x1b\[[\d;]*m)")
"""An escape sequence that changes the color or the font. It takes no room on the screen."""
FULL_LINE = 110
"""Tells a line that was merely wrapped from one that was ended on purpose.

Handouts are wrapped at about 120 columns. So if the next line's first word would have made a line longer than this, we
assume that the paragraph continues there.
"""


def terminal_width() -> int:
    """Return the number of columns of the terminal. Files and pipes have no limit."""
    if is_terminal(sys.stdout):
        return shutil.get_terminal_size().columns
    return sys.maxsize


def in_rows(items: Iterable[str], width: int) -> list[str]:
    """Put the items side by side, in rows of at most `width` columns. An item is never divided."""
    rows: list[str] = []
    for item in items:
        if rows:
            extended_row = f"{rows[-1]}   {item}"
            if columns(extended_row) <= width:
                rows[-1] = extended_row
                continue
        rows.append(item)
    return rows


def wrap_line(line: str, width: int) -> str:
    """Insert line breaks so that no row has more than `width` columns. The line may contain styles.

    If the line is indented, its later rows are indented by two more columns. A line with a command stays whole, so that
    the command can be copied.
    """
    plain = unstyle(line)
    is_remark = plain.lstrip().startswith(("(", "（")) and plain.endswith((".)", "。）"))  # It only mentions a command.
    if columns(plain) <= width or (COMMAND in plain and not is_remark):
        return line
    indent = len(plain) - len(plain.lstrip())
    later_indent = indent + 2 if indent else 0  # of the rows after the first
    later_indent = min(later_indent, width // 2)
    # Escape sequences for colors take no room. So find the breaks in the plain text, and then copy the styled text
    # while counting only its visible characters.
    row_starts = {indent + index for index in breaks(plain[indent:], width - later_indent)}

    output = []
    plain_index = 0
    for part in STYLE.split(line):
        if STYLE.match(part):
            output.append(part)
            continue
        for character in part:
            if plain_index in row_starts:
                output.append("\n" + " " * later_indent)
            is_trailing_space = character == " " and plain_index + 1 in row_starts
            if not is_trailing_space:
                output.append(character)
            plain_index += 1
    return "".join(output)


def paragraphs(text: str) -> list[str]:
    """Return the lines of a handout. For a terminal each paragraph is one line, which `wrap_line` can fit to it."""
    if is_terminal(sys.stdout):
        return unwrap_paragraphs(text)
    return text.splitlines()


def unwrap_paragraphs(text: str) -> list[str]:
    """Return the lines of a text after joining those of each paragraph. Headings, lists and code keep their lines."""
    lines: list[str] = []
    previous = ""
    for line in text.splitlines():
        first_word = line.partition(" ")[0]
        starts_with_word = first_word[:1].isalnum()
        previous_is_prose = bool(previous[:1].strip())  # it is neither empty nor indented
        previous_was_full = len(previous) + 1 + len(first_word) > FULL_LINE  # this word did not fit there
        if starts_with_word and previous_is_prose and previous_was_full:
            lines[-1] += f" {line}"
        else:
            lines.append(line)
        previous = line
    return lines
