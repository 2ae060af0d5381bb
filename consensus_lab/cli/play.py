"""``consensus-lab play``: the board and the step view, in this terminal or in a browser."""

import os
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click

from consensus_lab import tui
from consensus_lab.board.lectures import is_lecture, lecture_files
from consensus_lab.board.tour_story import TOUR, tour_file
from consensus_lab.cli import command_with_examples, is_terminal
from consensus_lab.cli.arguments import COUNT, TARGET, cast_option
from consensus_lab.installation import install_command, python_command
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_line
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import NoScenario, free_boards
from consensus_lab.plugins.descriptor import first_with
from consensus_lab.user_code.breakpoints import breakpoints

if TYPE_CHECKING:
    from consensus_lab.scenarios.scenario import Scenario
    from consensus_lab.tui.board.lecture import Talk


@command_with_examples(
    "play",
    "play two-phase-commit/coordinator-crashes-undecided",
    "play lecture/paxos-1",
    "play lecture/zab --slide 9",
    "play lecture/zab --speaker",
    "play zab --nodes 5",
    "play zookeeper:lock",
    "play .consensus-lab/vote.trace --step 7",
    "play paxos/duel --view steps",
    "play paxos/duel --web",
    "play --attach",
)
@click.argument("scenario", type=TARGET, required=False)
@click.option("--nodes", type=int, help="Number of servers, participants, acceptors or clients on a free board.")
@cast_option
@click.option(
    "--attach",
    metavar="[FOLDER]",
    is_flag=False,  # Together, these two settings make the folder optional: a bare --attach gives "".
    flag_value="",
    help="Follow a running `zk ensemble`: the one whose --data folder is FOLDER, or else the newest one.",
)
@click.option("--step", type=COUNT, help="Open at this step.")
@click.option("--slide", type=int, metavar="N", help="Open a lecture at this slide. Its title is slide 1.")
@click.option(
    "--view",
    type=click.Choice(["board", "steps"]),
    default="board",
    show_default=True,
    help="Start on the board, which advances one round at a time, or in the step view. Press e to switch between them.",
)
@click.option("--notes", is_flag=True, help="Print a lecture's notes as Markdown instead of playing it.")
@click.option(
    "--speaker",
    is_flag=True,
    help="Show the notes, the next click and a clock for a lecture that is open in another terminal.",
)
@click.option("--web", is_flag=True, help="Serve the interface to a browser on this machine.")
@click.option("--port", type=click.IntRange(1, 65535), default=8000, show_default=True, help="TCP port for --web.")
def command(
    scenario: str | None,
    attach: str | None,
    step: int | None,
    slide: int | None,
    view: str,
    web: bool,
    port: int,
    nodes: int | None,
    parameters: str,
    notes: bool,
    speaker: bool,
) -> None:
    """Step through SCENARIO round by round. It can be a story's name, a scenario file or a recorded trace.

    Name a protocol to get a free board, where there is no script and you decide what happens. It can be built in
    (paxos, zookeeper:lock), your own (FILE.py or FILE.py:CLASS), or a ZooKeeper client recipe (FILE.py:RECIPE).

    You can also name a lecture (lecture/NAME or FILE.lecture), and present all of it with the two buttons of a clicker.

    Without SCENARIO, a start page shows where to continue, and lists all stories. If you are new, try 'play tour'.
    """
    # The screen takes over the terminal, where no debugger can run. So `breakpoint()` in a user's rule does nothing
    # until this command ends.
    click.get_current_context().with_resource(breakpoints())
    has_board_options = step is not None or nodes is not None or parameters != "" or view != "board"
    if speaker:
        show_notes(scenario, has_options=has_board_options or notes or web or slide is not None or attach is not None)
        return
    lecture = chosen_lecture(scenario, notes, slide, step, has_board_options)
    is_tour = names_the_tour(scenario, has_board_options)
    board = None if lecture or is_tour else chosen_board(scenario, nodes, parameters, step)
    if attach is not None and (scenario is not None or step is not None):
        raise BadInput("--attach shows a running ensemble live: leave out SCENARIO and --step")
    if web:
        options = {"--step": step, "--attach": attach, "--view": view, "--nodes": nodes, "--cast": parameters or None}
        serve(play_arguments(scenario, {**options, "--slide": slide}), port)
        return

    require_screen()
    if is_tour or board or lecture:
        from consensus_lab.tui.opening import free_session, open_session

        session = free_session(board) if board else open_session()
        tui.show(session, view=TOUR if is_tour else view, talk=lecture)
    elif attach is None:
        tui.run(scenario, step=step, view=view)
    else:
        attach_to_servers(attach, view)


def require_screen() -> None:
    """Raise BadInput unless the screen can be shown, in a terminal or in a browser."""
    in_browser = "TEXTUAL_DRIVER" in os.environ  # Textual-serve sets this when it starts the command for --web.
    if not in_browser and not (is_terminal(sys.stdin) and is_terminal(sys.stdout)):
        raise BadInput("the stepping screen needs a terminal; without one, use 'consensus-lab run SCENARIO'")


def attach_to_servers(data_folder: str, view: str) -> None:
    """Follow the running servers with this data folder, or the newest ones if it is empty."""
    # The command line knows no particular subject of the course. The one that has real servers (ZooKeeper) names a
    # function for this under the key `attach` of its descriptor, and `subject.function` imports it.
    subject = first_with(lambda subject: subject.attach, what="servers to attach to")
    follow_servers = subject.function(subject.attach)
    follow_servers(Path(data_folder) if data_folder else None, view)


def names_the_tour(target: str | None, has_options: bool) -> bool:
    """Whether the target is the opening tour. Raises BadInput if it is, and the options of a board were given."""
    # Another package may offer a protocol of the same name, which keeps its free board.
    is_tour = target == TOUR and tour_file() is not None and TOUR not in free_boards()
    if is_tour and has_options:
        raise BadInput(tr("--step, --view, --nodes and --cast cannot be used with the tour"))
    return is_tour


def show_notes(target: str | None, has_options: bool) -> None:
    """Open the speaker's terminal. The lecture is not loaded, so a mistake in its file does not keep it closed."""
    from consensus_lab.board.lectures.reading import lecture_path
    from consensus_lab.user_code.user_files import read_text

    if target is None or not is_lecture(target):
        raise BadInput(tr("--speaker is for a lecture: lecture/NAME or FILE.lecture"))
    if has_options:
        raise BadInput(tr("--speaker follows the lecture in the other terminal: leave out the other options"))
    read_text(lecture_path(target), errors="replace")  # With a mistyped path, we would wait for a projector for ever.
    require_screen()
    tui.show_notes(target)


def chosen_lecture(
    target: str | None, prints_notes: bool, slide: int | None, step: int | None, has_options: bool
) -> Talk | None:
    """Load the lecture that the target names, or return None if it names none. Printing its notes ends the command."""
    if target is None or not is_lecture(target):
        if prints_notes:
            raise BadInput(tr("--notes is for a lecture: lecture/NAME or FILE.lecture"))
        if slide is not None:
            raise BadInput(tr("--slide is for a lecture: lecture/NAME or FILE.lecture"))
        return None
    if step is not None:
        raise BadInput(tr("a lecture has slides instead of steps: use --slide {number}", number=step))
    if prints_notes and slide is not None:
        raise BadInput(tr("--notes prints the notes of all slides: leave out --slide"))
    if has_options:
        raise BadInput(tr("--view, --nodes and --cast cannot be used with a lecture"))
    from consensus_lab.board.lectures.runs import notes, warnings_of
    from consensus_lab.tui.board.lecture import Talk

    talk = Talk(target) if prints_notes else _talk_for_projector(target)
    if slide is not None:
        talk.begin_at(slide)
    warnings = warnings_of(talk.lecture, talk.runs) if prints_notes else talk.public_warnings
    for warning in warnings:
        click.echo(warning, err=True)
    if prints_notes:
        click.echo("\n\n".join(notes(talk.lecture, talk.runs)))
        click.get_current_context().exit()
    return talk


def _talk_for_projector(target: str) -> Talk:
    """Load a lecture. While a speaker's terminal is open, a class may be watching, so an error quotes nothing."""
    from consensus_lab.board.lectures.reading import MistakeInLine
    from consensus_lab.tui.board.lecture import Talk
    from consensus_lab.tui.presenting.link import link_of_user

    try:
        return Talk(target)
    except MistakeInLine as mistake:
        if not link_of_user(target, "projector").receive():
            raise
        sentence = "{name} has a mistake in line {line}; 'play --notes' says what it is"
        raise BadInput(tr(sentence, name=target, line=mistake.line)) from None


def chosen_board(target: str | None, nodes: int | None, parameters: str, step: int | None) -> Scenario | None:
    """Return the free board that the target names, or None if it names something else. Raises BadInput.

    A free board is a protocol's nodes without a script, which the viewer drives by hand. With --step, a user's protocol
    does not open as a free board. It shows the run that `consensus-lab run` prints.
    """
    if target is not None:
        from consensus_lab.kernel.trace import read_parameters
        from consensus_lab.scenarios.free.boards import free_board, is_free
        from consensus_lab.scenarios.released_stories import name_and_release, released_scenario

        if is_free(target) and step is None:
            return free_board(target, nodes, read_parameters(parameters))
        if target in free_boards():
            raise BadInput("a free board has no steps yet: leave out --step")
        # A mistake in the name is reported here, before the screen opens.
        story_and_release = name_and_release(target)  # for STORY@RELEASE
        if story_and_release:
            released_scenario(*story_and_release)  # raises BadInput if that release did not have the story
        else:
            _refuse_unknown_name(target)
    if nodes is not None or parameters:
        raise BadInput("--nodes and --cast are for a free board, as in 'consensus-lab play zab --nodes 5'")
    return None


def _refuse_unknown_name(target: str) -> None:
    """Raise BadInput unless the target can be played. The user may have left out the "lecture/" of a lecture's name."""
    from consensus_lab.scenarios.targets import refuse_unknown

    try:
        refuse_unknown(target)
    except NoScenario:
        if f"lecture/{target}" in lecture_files() and target not in free_boards():
            advice = tr("{name} is a lecture; open it with 'consensus-lab play lecture/{name}'", name=target)
            raise BadInput(advice) from None
        raise


def play_arguments(scenario: str | None, options: Mapping[str, object]) -> list[str]:
    """Return the arguments for another `play` with this scenario and these options. Options with None are left out."""
    arguments = [scenario] if scenario else []
    for option, value in options.items():
        if value is not None:
            arguments.append(f"{option}={value}")
    return arguments


def serve(arguments: Sequence[str], port: int) -> None:
    """Serve the screen that `play` opens with these arguments to a browser, until Ctrl-C."""
    try:
        from consensus_lab.tui.web import ScreenServer
    except ImportError:
        raise BadInput(f"--web needs textual-serve: {install_command('web')}") from None
    from consensus_lab.net.ports import refuse_taken

    refuse_taken(port)
    play_command = shell_line(python_command("-m", "consensus_lab", "play", *arguments, with_working_folder=True))
    server = ScreenServer(play_command, port)
    server.run(ready=lambda: click.echo(f"Open {server.address} in a browser. Press Ctrl-C to stop."))
