"""The picture of a failed recipe: the tree before the call that is blamed, its requests, and what must happen."""

import re
from collections.abc import Iterator, Mapping, Sequence

from consensus_lab.grading.findings import Finding
from consensus_lab.grading.pictures.rows import State, point_of_failure, without_unchanged
from consensus_lab.grading.pictures.runs import PanelContent, compared_stretch
from consensus_lab.grading.promises.due import Demand, Words, matches
from consensus_lab.grading.promises.trial import Broken
from consensus_lab.kernel import Decide
from consensus_lab.kernel.failure import WrongReturn
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import content_of
from consensus_lab.narrator.lines import Line, Weight
from consensus_lab.presentation.comparison import Action, Comparison
from consensus_lab.presentation.picture import Chip
from consensus_lab.sim import Deliver, Submit, World
from consensus_lab.zookeeper.teaching.exercises.recipes import demands
from consensus_lab.zookeeper.teaching.exercises.recipes.game import Game
from consensus_lab.zookeeper.teaching.exercises.recipes.run import RecipeCall
from consensus_lab.zookeeper.teaching.exercises.zookeeper_run import (
    brief,
    ignores_the_version,
    lines_of,
    with_version_remark,
)
from consensus_lab.zookeeper.teaching.observed.reading import server_of
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerView, Znode
from consensus_lab.zookeeper.teaching.simulation.messages import Call, Ended, Multi, SetData
from consensus_lab.zookeeper.teaching.simulation.recipe_errors import RecipeMistake

LEADING_ZEROS = re.compile(r"0{7}(?=\d{3})")
"""The beginning of a small sequence number, which has ten digits."""
SEQUENCE_NUMBER = re.compile(r"[^/]*(\d{10})$")
MOST_EARLIER_LINES = 4
MOST_OMISSIONS = 1
MOST_LINES = 8
LAST_LINES = 2
LAST_READS = 2
"""A longer stretch keeps its last lines, and the last reads of the client that is blamed, on which it has acted."""


def picture_of_game(game: Game, finding: Finding, promise: str) -> Comparison:
    """Draw a lost game from its replay in the simulator, which is in the `finding`. `promise` is the test's title."""
    steps = finding.steps
    calls = _calls_by_step(game, finding)
    blamed = _blamed_call(game)
    first = next((index for index, call in calls.items() if call is blamed), len(steps))
    lines = list(_lines(finding, calls))
    before = steps[first - 1].world if first else World.of(finding.cast)
    after = steps[-1].world if steps else before

    # The tree shows what the grader has prepared, so the background begins with the first call.
    first_call = min(calls, default=first)
    background = _background([line for line in lines if first_call <= line.place < first])
    happenings = list(_happenings(game, finding, [line for line in lines if line.place >= first]))
    if blamed and first == len(steps):  # The call has raised at once, so the replay has no step for it.
        happenings.insert(0, Action("does", blamed.clause))
    worlds = [before, *(step.world for step in steps[first:])]
    omissions = [_missing_write(demand, worlds) for demand in _demands_of(game) if demand.kind == "has"]
    happenings += [Action("does", shortened(text), is_marked=True) for text in omissions if text][:MOST_OMISSIONS]

    required = _required(game, promise)
    tree_before, tree_after = _trees(game, (before, after), required.state)
    picture = compared_stretch(
        PanelContent(tree_before, background), PanelContent(tree_after, happenings), required, finding.headline
    )
    changed = without_unchanged(picture.yours.rows, tree_before, tree_after, required.state)
    return picture._replace(yours=picture.yours._replace(rows=tuple(changed)))


# -- the requests ------------------------------------------------------------------------------------------------------


def _blamed_call(game: Game) -> RecipeCall | None:
    """The latest call of the client whose check has failed, or else the latest call of any client."""
    blamed_client = game.checked_call.client if game.checked_call else None
    calls = [call for call in game.run.calls if blamed_client in (None, call.client)]
    return calls[-1] if calls else None


def _background(lines: Sequence[Line]) -> list[Action]:
    """Notes on the latest faults, calls and writes before the blamed call. The tree shows what came of the others."""
    kept = _most_telling(lines, MOST_EARLIER_LINES, needed=())
    return [*_note_on_others(lines, kept), *(Action("note", line.text) for line in kept)]


def _most_telling(lines: Sequence[Line], count: int, needed: Sequence[Line]) -> Sequence[Line]:
    """Choose about `count` lines: the needed ones, then the faults, and then the latest calls and writes."""
    if len(lines) <= count + 1:  # A note on the others would take a line, too.
        return lines
    by_importance = sorted(lines, key=lambda line: (line not in needed, line.weight, -line.place))
    return [line for line in lines if line in by_importance[:count]]


def _note_on_others(lines: Sequence[Line], kept: Sequence[Line]) -> list[Action]:
    if len(kept) == len(lines):
        return []
    return [Action("note", tr("({shown} of {count} steps)", shown=len(kept), count=len(lines)))]


def _last_reads(finding: Finding, lines: Sequence[Line], client: str) -> list[Line]:
    """The last lines of this client that are no calls, writes or faults."""
    reads = [line for line in lines if line.weight > Weight.MUST and _client_of(finding, line) == client]
    return reads[-LAST_READS:]


def _client_of(finding: Finding, line: Line) -> str:
    choice = finding.steps[line.place].choice
    if isinstance(choice, Deliver) and choice.to == SERVER:
        return choice.sender
    return str(choice.actor)


def _calls_by_step(game: Game, finding: Finding) -> dict[int, RecipeCall]:
    """The calls of the recipe, by the index of the step in which each begins."""
    indexes = []
    for index, step in enumerate(finding.steps):
        if isinstance(step.choice, Submit) and isinstance(step.choice.request, Call):
            indexes.append(index)
    return dict(zip(indexes, game.run.calls, strict=False))


def _lines(finding: Finding, calls: Mapping[int, RecipeCall]) -> Iterator[Line]:
    """Yield the lines of the report in the words of a picture, which must do without the report's first sentences."""
    the_grader = tr("the grader ({client})", client=finding.grader)
    another_client = tr("another client ({client})", client=finding.grader)
    for line in lines_of(World.of(finding.cast), finding.steps, finding.grader):
        choice = finding.steps[line.place].choice
        text = line.text.replace(the_grader, another_client)
        if line.place in calls:  # The call's own clause has its arguments, too.
            _, separator, effects = text.partition(tr("; "))
            text = calls[line.place].clause + separator + effects
        yield line._replace(text=shortened(with_version_remark(text, choice, finding.grader)))


def _happenings(game: Game, finding: Finding, lines: Sequence[Line]) -> Iterator[Action]:
    """Yield an action for each line of the run, and mark what the failed check has looked at."""
    call = game.checked_call
    marked = None
    if game.check == "change":
        marked = next((line for line in reversed(lines) if _changed_paths(finding, line)), None)
    elif blamed_writes := _blamed_writes(game, finding, lines):
        marked = blamed_writes[-1]
    elif game.check == "end" and call and not call.notes:
        marked = next((line for line in reversed(lines) if _ends_a_call(finding, line, call.client)), None)
    needed = list(lines[-LAST_LINES:])
    if marked:
        needed += [marked, *_last_reads(finding, lines[: lines.index(marked)], _client_of(finding, marked))]
    elif call:
        needed += _last_reads(finding, lines, call.client)
    race = _race(finding, lines, call.client) if call else []
    kept = _most_telling(lines, MOST_LINES, [*needed, *race])
    yield from _note_on_others(lines, kept)
    for line in kept:
        yield Action("does", line.text, is_marked=line is marked, is_in_race=line in race)

    if game.check == "waiting" and call and not call.notes:
        waiting = tr("nothing more happens, and {client} is still waiting", client=call.client)
        # If the check is about a row, such as a watch, the client may be right to wait.
        is_about_row = {demand.kind for demand in _demands_of(game)} == {"has"}
        yield Action("does", waiting, is_marked=not is_about_row)
    elif marked is None:  # No line of the run shows it, as with a call of the recipe's callback.
        yield point_of_failure()


def _race(finding: Finding, lines: Sequence[Line], client: str) -> list[Line]:
    """Another client's write, and the later one with which this client overwrites that node without a version check."""
    for line in reversed(lines):
        request = content_of(finding.steps[line.place].choice)
        if _client_of(finding, line) != client or not ignores_the_version(request):
            continue
        parts = request.writes if isinstance(request, Multi) else [request]
        paths = {part.path for part in parts if isinstance(part, SetData)}
        for earlier in reversed(lines[: lines.index(line)]):
            if _client_of(finding, earlier) != client and paths & _changed_paths(finding, earlier):
                return [earlier, line]
    return []


def _blamed_writes(game: Game, finding: Finding, lines: Sequence[Line]) -> list[Line]:
    """The lines in which the checked client makes a write of a kind that the failed check blames."""
    patterns = [demand.what for demand in _demands_of(game) if demand.mode == "blames"]
    client = game.checked_call.client if game.checked_call else None
    blamed = []
    for line in lines:
        request = content_of(finding.steps[line.place].choice)
        is_of_that_kind = any(matches(pattern, request) for pattern in patterns)
        if is_of_that_kind and _client_of(finding, line) == client and _changed_paths(finding, line):
            blamed.append(line)
    return blamed


def _missing_write(demand: Demand, worlds: Sequence[World]) -> str:
    """Name the write that a demand needs, if its node is the same in all these worlds. Otherwise return ""."""
    path = demand.detail
    contents = {next((node.data for node in server_of(world).nodes if node.path == path), None) for world in worlds}
    if len(contents) > 1:
        return ""
    (data,) = contents
    is_about_data = isinstance(demand.what, bytes | demands.Number)
    if data is None:
        must_exist = is_about_data or demand in (demands.exists(path), demands.is_persistent(path))
        return tr("missing: nobody creates {path}", path=path) if must_exist else ""
    if demand == demands.is_gone(path):
        return tr("missing: nobody deletes {path}", path=path)
    if is_about_data and data != demand.what:
        return tr("missing: nobody changes the data of {path}", path=path)
    return ""


def _changed_paths(finding: Finding, line: Line) -> set[str]:
    before = finding.steps[line.place - 1].world if line.place else World.of(finding.cast)
    after = finding.steps[line.place].world
    return {node.path for node in set(server_of(before).nodes) ^ set(server_of(after).nodes)}


def _ends_a_call(finding: Finding, line: Line, client: str) -> bool:
    step = finding.steps[line.place]
    decisions = [effect.value for effect in step.asked if isinstance(effect, Decide)]
    return step.choice.actor == client and any(isinstance(value, Ended) for value in decisions)


# -- what must happen --------------------------------------------------------------------------------------------------


def _demands_of(game: Game) -> Sequence[Demand]:
    return game.error.demands if isinstance(game.error, Broken) else ()


def _required(game: Game, promise: str) -> PanelContent:
    """What the failed check demands of the tree and of the client. Without any demand, that is the test's title."""
    error = game.error
    state = {}
    clauses = []
    for demand in _demands_of(game):
        if demand.mode == "blames":
            continue
        if demand.kind != "has":
            clauses.append(demand.what.text)
        elif isinstance(demand.what, Words):
            state[shortened(demand.detail)] = (Chip(demand.what.text),)
        else:
            state[shortened(demand.detail)] = (Chip(brief(demand.what), look="hollow"),)
    blamed = _blamed_call(game)
    is_uncaught = isinstance(error, Exception) and not isinstance(error, RecipeMistake | WrongReturn)
    if blamed and is_uncaught:
        values = {"client": blamed.client, "error": type(error).__name__}
        clauses.append(tr("{client} does not end with {error}, but continues its call", **values))
    if not state and not clauses:
        clauses.append(promise)
    return PanelContent(state, [Action("does", shortened(clause), is_marked=True) for clause in clauses])


def shortened(text: str) -> str:
    return LEADING_ZEROS.sub("…", text)


# -- the tree ----------------------------------------------------------------------------------------------------------


def _trees(game: Game, worlds: Sequence[World], required: State) -> list[State]:
    """The rows of the tree in each of these worlds, without those that would only distract."""
    with_watches = game.check != "change"  # If a write is wrong, the watches have no part in it.
    trees = [_tree_of(world, with_watches, game.run.other) for world in worlds]
    left_out = _mere_folders(trees, required)
    return [{path: tree[path] for path in tree if path not in left_out} for tree in trees]


def _mere_folders(trees: Sequence[State], required: State) -> set[str]:
    """The nodes that need no row, because the paths of their children say all that there is to say about them."""
    paths = {path for tree in trees for path in tree}
    parents = {path.rpartition("/")[0] for path in paths}
    bare = (Chip(tr("no data"), "grey"),)
    folders = {path for path in parents if path not in required and all(tree.get(path) == bare for tree in trees)}
    leaves_no_row = any(folders.issuperset(tree) for tree in trees)
    return set() if leaves_no_row else folders


def _tree_of(world: World, with_watches: bool, grader: str) -> State:
    """A row for each znode but the root. Sequential nodes stand in the order of their numbers."""
    server = server_of(world)
    nodes = sorted(server.nodes, key=lambda node: SEQUENCE_NUMBER.sub(r"\1", node.path))
    below_root = [node for node in nodes if node.path != "/"]
    return {shortened(node.path): tuple(_chips_of(server, node, with_watches, grader)) for node in below_root}


def _chips_of(server: ServerView, node: Znode, with_watches: bool, grader: str) -> Iterator[Chip]:
    """Yield a node's data, its owner if it is ephemeral, and the clients that watch it."""
    if node.data:
        yield Chip(brief(node.data), look="hollow")
    elif not node.owner:
        yield Chip(tr("no data"), "grey")
    if server.client_of(node.owner) == grader:  # It plays all other clients, so its name would not match the node's.
        yield Chip(tr("ephemeral, another client's"), "teal", "dashed")
    elif node.owner:
        yield Chip(tr("ephemeral, owned by {client}", client=server.client_of(node.owner)), "teal", "dashed")
    if not with_watches:
        return
    for path, client in server.data_watches:
        if path == node.path:
            yield Chip(tr("{client} watches it", client=client), "amber", "dashed")
    for path, client in server.child_watches:
        if path == node.path:
            yield Chip(tr("{client} watches its children", client=client), "amber", "dashed")
