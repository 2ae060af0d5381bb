"""The lines at the top. The first has the scenario, the step, the branch, and whether the invariants hold."""

from collections.abc import Iterator

from rich.text import Text

from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import counted, tr, translated
from consensus_lab.presentation.facts import Names
from consensus_lab.scenarios import progress
from consensus_lab.sim.pickers import Seeded
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.session import LiveSession, Session
from consensus_lab.tui.step_view.layout import SHORT
from consensus_lab.tui.step_view.view_model import ViewModel
from consensus_lab.tui.step_view.widgets.pane import Line, Pane, fitting

MOST_OF_A_NAME = 30
"""The most cells for a branch's name. A branch is named after its first choice, which can contain a long message."""
MOST_OF_A_TITLE = 50
"""The most cells for the session's name. The name of any scenario fits, but that of a trace can be longer."""


class Bar(Pane, can_focus=False):
    """The top line. What has no room is left out, the least important first."""

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        for parts, verdict in self._candidate_lines(model, colours):
            line = Text("  ").join(parts)
            gap = width - line.cell_len - verdict.cell_len - 1
            if gap >= 2:
                line.append(" " * gap)
                line.append_text(verdict)
                return [(line, None)]  # None: a click on this line does nothing
        # Not even the shortest version fits. So the verdict takes the place of the name, where it is not cut off.
        parts_after_name = parts[1:]
        return [(Text("  ").join([verdict, *parts_after_name]), None)]

    def _candidate_lines(self, model: ViewModel, colours: Colours) -> Iterator[tuple[list[Text], Text]]:
        """Yield ever shorter versions of the line, until one fits.

        Each is a list of parts for the left side, and the verdict on the invariants for the right side.
        """
        session = model.session
        full_name = Text(f" {fitting(session.name, MOST_OF_A_TITLE)}", colours["strong"])
        name_without_protocol = session.name.rpartition("/")[2]
        short_name = Text(f" {fitting(name_without_protocol, MOST_OF_A_TITLE)}", colours["strong"])
        position = Text(_position(session), colours["text"])
        pace = Text(_pace(model), colours["text"])
        branch = Text(_branch(session), colours["dim"])
        seconds = model.world.now / SECOND
        clock = Text(f"{seconds:.3f} s", colours["dim"])
        picker = Text(_picker(session), colours["dim"])
        verdict, short_verdict = _verdicts(session, colours)
        status = []
        if self.app.size.height < SHORT:
            # The status lines are hidden in such a low window, so the bar has their gist.
            gist = in_short(model, colours)
            if gist:
                status.append(gist)

        yield [full_name, position, pace, *status, branch, clock, picker], verdict
        yield [full_name, position, pace, *status, branch, clock], verdict
        yield [full_name, position, pace, *status, branch], verdict
        yield [full_name, position, pace, *status], verdict
        yield [short_name, position, pace, *status], verdict
        yield [short_name, position, *status], verdict
        yield [short_name, position, *status], short_verdict
        yield [short_name, position, pace], short_verdict


def _position(session: Session) -> str:
    """Such as "step 3/20". A plus says that more steps are still being read."""
    known = f"{len(session.steps)}+" if session.loading else str(len(session.steps))
    return tr("step {cursor}/{known}", cursor=session.cursor, known=known)


def _pace(model: ViewModel) -> str:
    """Say how the run moves on, and how many of the audience's votes were right."""
    session = model.session
    if model.playing:
        pace = tr("▶ playing {speed:g}/s", speed=model.speed)
    elif isinstance(session, LiveSession) and session.sign:
        pace = session.sign  # a status of real servers, such as "● live"
    else:
        pace = tr("▸ by hand")
    right_votes, all_votes = session.score  # the audience's answers to the story's questions
    if not all_votes:
        return pace
    score = tr("score {right}/{votes}", right=right_votes, votes=all_votes)
    return f"{pace}  {score}"


def _branch(session: Session) -> str:
    """The name of the current branch, and its number if there are several."""
    name = fitting(session.branch.name, MOST_OF_A_NAME)
    if len(session.branches) > 1:
        number = session.branches.index(session.branch) + 1
        name += f" {number}/{len(session.branches)}"
    return tr("branch {name}", name=name)


def _picker(session: Session) -> str:
    """Name the scheduler that chooses the steps which the viewer does not choose, such as "seed 1"."""
    follows_real_servers = isinstance(session, LiveSession) and session.sign
    if follows_real_servers:
        return ""  # No scheduler chooses their steps.
    if isinstance(session.picker, Seeded):
        return tr("seed {seed}", seed=session.picker.seed)
    return translated(f"{session.picker}")


def _verdicts(session: Session, colours: Colours) -> tuple[Text, Text]:
    """Name the invariants that are or were violated, or else say how many hold. Return that in full and in short."""
    violated = sorted({violation.invariant.name for violation in session.violations})
    if violated:
        names = Text(f"✗ {' '.join(violated)}", colours["violated"])
        return names, names
    if session.failures:
        first = session.failures[0]
        in_full = tr("! {name} failed at step {step}", name=first.name, step=first.step)
        return Text(in_full, colours["violated"]), Text(f"! {first.name}", colours["violated"])
    style = colours["holds"]
    count = len(session.world.cast.invariants)
    if count == 0:
        return Text("", style), Text("", style)
    in_full = tr("✓ 1 invariant") if count == 1 else tr("✓ {count} invariants", count=count)
    return Text(in_full, style), Text("✓", style)


# -- status ------------------------------------------------------------------------------------------------------------


class Status(Pane, can_focus=False):
    """The two lines below the bar.

    The first has a violation, who is blocked, or the goals. The second has the quorums on the left, and the costs so
    far on the right. Where there is less room, whole parts are left out, the least important first.
    """

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        room = width - 2
        text, color = headline(model.session)
        first_line = Text(f" {fitting(text, room)}", colours[color])
        quorums, costs = _quorums_and_costs(model, room)
        gap = " " * (room - columns(quorums) - columns(costs))
        second_line = Text.assemble((f" {quorums}{gap}", colours["text"]), (costs, colours["dim"]))
        return [(first_line, None), (second_line, None)]  # None: a click on the line does nothing


def in_short(model: ViewModel, colours: Colours) -> Text:
    """Summarize the two status lines in a few words: which nodes are blocked, or else how many replies one needs."""
    blocked_nodes = dict.fromkeys(wait.node for wait in progress.waits(model.world) if wait.blocked)
    if blocked_nodes:
        return Text(progress.as_blocked(model.world, " ".join(blocked_nodes)), colours["fault"])
    waits = _quorum_waits(model)
    return Text(_missing_answers(waits[0]) if waits else "", colours["text"])


def headline(session: Session) -> tuple[str, str]:
    """The first status line, and the name of its color.

    It shows the first of these that exists: violated invariants, blocked nodes, nodes that are held up, and the run's
    goals. Both kinds of nodes wait for answers that cannot come. But one that is only held up can still be freed by a
    timeout or by a peer.
    """
    if session.violations:
        names = Names(violation.invariant.name for violation in session.violations)
        return tr("✗ violated: {names}", names=names), "violated"
    who_is_blocked = progress.blocked(session.world)
    if who_is_blocked:
        return progress.as_blocked(session.world, who_is_blocked), "fault"
    who_is_held_up = progress.held_up(session.world)
    if who_is_held_up:
        return who_is_held_up, "text"
    return _goals_line(session)


def _goals_line(session: Session) -> tuple[str, str]:
    """List the goals that are not reached yet, or else all goals with a check mark. Also return the line's color."""
    world = session.world
    open_goals = progress.open_goals(world)
    goals = tr("; ").join(map(progress.goal_text, open_goals or world.cast.eventually))
    if open_goals or session.failed_here or _goals_hold_only_vacuously(session):
        text = tr("goal: ") + goals if goals else ""
        return text, "text"
    # All goals are reached. But do not show success if an invariant was violated on the way, even if it holds again.
    if session.failures:
        first = session.failures[0]
        return tr("✗ {name} was violated at step {step}", name=first.name, step=first.step), "violated"
    text = f"✓ {goals}" if goals else ""
    return text, "holds"


def _goals_hold_only_vacuously(session: Session) -> bool:
    """Whether nothing is decided yet, and no goal was open at the start.

    Many goals hold vacuously in a world in which nothing has happened, and must not be shown as reached there.
    """
    return not session.world.decisions and not progress.open_goals(session.start)


def _quorums_and_costs(model: ViewModel, room: int) -> tuple[str, str]:
    """The fullest version of the second status line that fits into so many cells, with a gap between its two halves."""
    for quorums, costs in _status_versions(model):
        if columns(f"{quorums}   {costs}") <= room:
            return quorums, costs
    return "", ""


def _status_versions(model: ViewModel) -> Iterator[tuple[str, str]]:
    """The possible texts about quorums and about costs, the fullest first."""
    cost = model.session.cost
    costs = [
        counted(cost.messages, "message"),
        counted(cost.forced, "forced write"),
        counted(cost.round_trips, "round trip"),
    ]
    all_costs = "  ".join(costs)
    waits = _quorum_waits(model)
    intersections = list(progress.meetings(model.world))  # where two quorums overlap: "p1 and p2 meet in a2"
    long_parts = intersections + [progress.described(wait) for wait in waits]
    yield tr("; ").join(long_parts), all_costs

    # To shorten the line, first use briefer sentences for the waiting nodes. Then drop sentences from the end until one
    # is left. Finally drop the costs, one by one.
    short_parts = intersections + [_missing_answers(wait) for wait in waits]
    for part_count in range(len(short_parts), 0, -1):
        yield tr("; ").join(short_parts[:part_count]), all_costs
    first_part = short_parts[0] if short_parts else ""
    for cost_count in (2, 1, 0):
        yield first_part, "  ".join(costs[:cost_count])


def _quorum_waits(model: ViewModel) -> list[progress.Wait]:
    """The nodes that are waiting for a quorum of replies from several others, and that can still get it."""
    return [wait for wait in progress.waits(model.world) if len(wait.awaited.quorum.members) > 1 and wait.missing]


def _missing_answers(wait: progress.Wait) -> str:
    if wait.missing == 1:
        return tr("{node} needs 1 more answer", node=wait.node)
    return tr("{node} needs {count} more answers", node=wait.node, count=wait.missing)
