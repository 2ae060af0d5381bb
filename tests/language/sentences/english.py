"""Finds the English sentences of the project: in its stories, and where its code calls `tr`."""

import ast
import inspect
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cache
from pathlib import Path
from typing import NamedTuple

import consensus_lab
from consensus_lab.board.stills import read_plan, still_file
from consensus_lab.board.style import style_of
from consensus_lab.check.engine.bounds import FAULTS
from consensus_lab.check.fuzz import KINDS as KINDS_OF_FAULTS
from consensus_lab.check.linearizability.service import linearizable
from consensus_lab.check.wrong_variants import bank
from consensus_lab.cli.grade_report import VERDICTS
from consensus_lab.course.steps.files import Diagram, steps_of
from consensus_lab.course.steps.path import stops
from consensus_lab.course.steps.units import listed_units
from consensus_lab.course.turns.files import load_turn, turns_of
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.pytest_plugin.items import sentence_of
from consensus_lab.grading.stories.questions import stories_of
from consensus_lab.kernel import Cast, Invariant
from consensus_lab.kernel.service import ANSWERED
from consensus_lab.language.line_breaks import summary_line
from consensus_lab.language.typed_text import key_of, prose
from consensus_lab.plugins.catalogue import protocol, scenario_files
from consensus_lab.plugins.descriptor import built_in, descriptor
from consensus_lab.protocols import atomic_commit, replicated_log, single_decree
from consensus_lab.protocols.atomic_commit.cast import ONE_IS_SILENT, SOME_ARE_SILENT
from consensus_lab.scenarios.narration import read_goals, read_poll
from consensus_lab.scenarios.progress import goal_text
from consensus_lab.scenarios.script import read_beats
from consensus_lab.scenarios.script_header import PROSE, header_of
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.site.downloads import Role, role_of
from consensus_lab.site.widgets import Widget
from consensus_lab.tui.describe import role
from consensus_lab.tui.keys import (
    BOARD_GROUPS,
    GROUPS,
    LECTURE_GROUPS,
    SHOW_GROUPS,
    SPEAKER_GROUPS,
    START_GROUPS,
    TOUR_GROUPS,
)
from consensus_lab.tui.screens.reports import SIGNS
from consensus_lab.tui.screens.settings import VERBS
from consensus_lab.tui.step_view.next_steps import GROUPS as STEP_GROUPS
from consensus_lab.tui.step_view.widgets.space_time import STATUS_SIGNS
from consensus_lab.zookeeper.teaching import client_reference
from consensus_lab.zookeeper.teaching.explained import WITHOUT_NUMBER
from consensus_lab.zookeeper.teaching.own_server.parts import LOCK, LOCK_PARTS
from consensus_lab.zookeeper.teaching.own_server.parts import PARTS as SERVER_PARTS
from consensus_lab.zookeeper.teaching.simulation.invariants import ALONE_BY_MODULE
from consensus_lab.zookeeper.teaching.simulation.messages import CHANGES, KINDS, Exists, GetChildren, GetData
from tests.language.sentences.verdicts import COMPOSED, COUNTERS, RANDOM_RUNS, SWEEPS, VERDICTS_OF_SEARCHES

WORDS = re.compile(r"(?<![\w{.])[a-z]+(?![\w}.=(])")
"""The plain words in a text."""
LONGEST_LABEL = 3  # words
CHECKER = ("claims.py", "engine/bounds.py", "liveness.py", "stages.py")
"""Modules of the model checker whose texts are in its verdicts."""
UNSAID = re.compile(
    r"must be|World|nothing to check|^[,{]\w*[ }]|and$|^disk loss|^/|use fuzz|as one$|another goal|for cycles"
)
"""In these modules, but in no verdict: errors, and parts of the sentences below."""
REASONS = (
    "protocols/*/invariants.py",
    "protocols/*/teaching/invariants.py",
    "protocols/*/teaching/wrong_variants.py",
    "zookeeper/teaching/simulation/invariants.py",
    "zookeeper/teaching/simulation/harms/[a-z]*.py",
    "scenarios/claims.py",
    "scenarios/script_runner.py",
    "user_code/time_limit.py",
    "sim/faults.py",
    "sim/moves.py",
)
"""Modules whose texts are shown as they are."""
ROUND_NAMES = (
    *("start", "timeout", "request", "later", "late messages", "crash", "recover", "wipe", "pause", "resume", "cut"),
    *("heal", "partition", "reset", "drop", "duplicate", "delay", "time passes"),
)
"""What the board's strip calls a round that is not named after a message."""
OF_SERVICES = (
    "{nodes} are still waiting",
    "{node} is still waiting",
    "no order of the operations explains {client}'s {answer}",
)
OF_COMMIT = (ONE_IS_SILENT, SOME_ARE_SILENT)
PACKAGE = Path(consensus_lab.__file__).parent
SITE = Path(__file__).resolve().parents[3] / "site"
PLAYER = SITE / "pages" / "player"
SAID_IN_SCRIPTS = re.compile(r'lab\.tr\("([^"]+)"')
CHOICES = {"variant": "VARIANTS", "prefer": "KINDS", "reads": "READS", "retry": "RETRY"}
"""The parameters of casts that choose other classes, and where a protocol lists their values."""
LESSONS = Path(__file__).resolve().parents[3] / "lessons"


class Sentence(NamedTuple):
    """`text` has placeholders such as {number} where a program puts values in. `where` helps the translator."""

    text: str
    where: str
    in_simulator: bool = True  # whether a figure in a browser may say it


@cache
def owner(path: Path) -> str:
    """The protocol in whose folder a file is. Its sentences are in that protocol's catalogue."""
    return next((name for name, each in built_in().items() if each.folder in path.parents), "")


def of_protocol(name: str) -> Iterator[Sentence]:
    """All that a subject says: in its stories, its descriptor, its rules, its teaching material and its lessons."""
    own = descriptor(name)
    yield from of_stories(name)
    if own.tour:
        of_tour = (*_in_text(own.material(own.tour.story)), *own.tour.paths)
        yield from (Sentence(text, "the tour", in_simulator=False) for text in of_tour)
    titles = (own.title, own.chapter, *own.variant_titles.values(), *(board.title for board in own.boards.values()))
    yield from (Sentence(title, "a chapter or a free board") for title in titles if title)
    of_menus = (own.board_group, own.schedules.timeouts, own.schedules.nothing_claimed)
    yield from (Sentence(text, "protocol.toml") for text in of_menus if text)
    searches = [*own.checks, *(search for table in own.when.values() for search in table.get("checks", ()))]
    yield from (Sentence(search.about, "protocol.toml", in_simulator=False) for search in searches)
    caveats = [*own.caveats, *(caveat for table in own.when.values() for caveat in table.get("caveats", ()))]
    yield from (Sentence(caveat, "protocol.toml", in_simulator=False) for caveat in caveats)
    kinds = (own.code(each) for references in own.problems.values() for each in references)
    yield from (Sentence(kind.__doc__ or "", "a kind of problem") for kind in kinds)
    for module in map(own.code, own.widgets):
        widgets = (each for each in vars(module).values() if isinstance(each, Widget))
        yield from (Sentence(widget.title, "the title of a widget", in_simulator=False) for widget in widgets)
    yield from _of_rules(name)
    roles = {role(cast, node) for cast in _variants(name) for node in cast.addresses}
    yield from (Sentence(word, "the role of a node") for word in sorted(roles))
    boards = style_of(protocol(name).cast()).boards
    yield from (Sentence(board, "the name of a board") for board in boards if len(boards) > 1)
    rows = (row for table in ("ELECTIONS", "REQUESTS") for row in getattr(protocol(name), table, ()))
    yield from (Sentence(row, "a row of a table of costs") for row in rows)
    yield from of_code(str(own.folder), of=name)
    yield from _reasons(name)
    yield from _of_zookeeper() if name == "zookeeper" else ()
    of_exercises = (*of_lessons(name), *of_solutions(name), *of_steps(name), *of_turns(name))
    yield from (sentence._replace(in_simulator=False) for sentence in of_exercises)


def lesson_folders(subject: str) -> list[Path]:
    """The lessons whose tests import the exercises of this subject. For "", those that import none."""
    return [tests.parent for tests in sorted(LESSONS.glob("[0-9]*/test_exercise.py")) if _subject_of(tests) == subject]


@cache
def _subject_of(tests: Path) -> str:
    """If a lesson uses several subjects, the latest one has its sentences."""
    text = tests.read_text(encoding="utf-8")
    used = [name for name, subject in built_in().items() if subject.absolute("teaching.exercises") in text]
    return used[-1] if used else ""


def of_stories(protocol: str) -> Iterator[Sentence]:
    """Titles, summaries, narration and questions of a protocol's scenarios, in the order of the story."""
    for name, path in scenario_files().items():
        if name.startswith(f"{protocol}/"):
            read = _in_text if path.suffix == ".txt" else _in_python
            yield from (Sentence(text, name) for text in read(path))
            if file := still_file(path):
                yield from (Sentence(text, f"the still of {name}") for text in _in_still(file))


def _in_still(file: Path) -> Iterator[str]:
    """All that a reader sees of an author's file."""
    plan = read_plan(file)
    names = (name for name, reading in plan.values.items() if reading.is_named or reading.board == "boxes")
    tables = (plan.lanes, plan.words, plan.notes, plan.legend)
    for text in (*names, *plan.spans, *(text for table in tables for text in table.values())):
        yield from [text] if re.search("[a-z]{2}", text) and not text.startswith("=") else []


def _in_text(path: Path) -> Iterator[str]:
    header, steps = header_of(path.read_text(encoding="utf-8"))
    words = dict(pair for _, line in header if (pair := key_of(line)))
    yield from (prose(words[key]) for key in PROSE if key in words)
    yield from (goal for _, goal in read_goals(words.get("goals", "")))
    yield from _in_script("\n".join(line for _, line in steps))


def _in_script(text: str) -> Iterator[str]:
    for beat in read_beats(text):
        if beat.text.startswith(">"):
            yield beat.text[1:].strip()
        elif beat.text.startswith("fold "):
            yield beat.text.removeprefix("fold ")
        elif beat.text.startswith("think "):
            yield beat.text.partition(": ")[2]
        elif beat.text.startswith("ask "):
            poll = read_poll(beat.text.removeprefix("ask "))
            yield from (poll.question, *poll.answers)


def _in_python(path: Path) -> Iterator[str]:
    """What a story in Python gives to `scenario`, and what it says and asks."""
    calls = [node for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))) if isinstance(node, ast.Call)]
    for call in sorted(calls, key=lambda call: call.lineno):
        match call.func:
            case ast.Name("scenario") | ast.Attribute(attr="say" | "fold"):
                yield template(call.args[0])
                yield from (template(word.value) for word in call.keywords if word.arg in PROSE)
            case ast.Attribute(attr="think"):
                yield template(call.args[1])
            case ast.Attribute(attr="ask"):
                poll = read_poll(template(call.args[0]))
                yield from (poll.question, *poll.answers)


def of_rules() -> Iterator[Sentence]:
    """What the protocols of projects promise."""
    of_logs = (*replicated_log.INVARIANTS, *(claim for claim in replicated_log.EVENTUALLY if claim is not ANSWERED))
    of_projects = (*atomic_commit.INVARIANTS, atomic_commit.invariants.usefulness, *single_decree.INVARIANTS, *of_logs)
    yield from _of_claims(of_projects, "a project")


def _of_claims(claims: Iterable[Invariant], where: str) -> Iterator[Sentence]:
    for claim in claims:
        yield from (Sentence(text, f"{where}, {claim.name}") for text in (claim.sentence, claim.failure) if text)


def _of_rules(name: str) -> Iterator[Sentence]:
    """What a protocol promises, and the first line that each rule says of itself."""
    own = descriptor(name)
    planned = map(own.code, (*own.edits.planned_invariants, *own.edits.planned_goals))
    yield from _of_claims(planned, name)
    searches = [wrong.search for wrong in bank(name) if wrong.search]
    further = [each for one in searches for each in (one.invariant, one.quiescent) if isinstance(each, Invariant)]
    yield from _of_claims(further, name)
    module = protocol(name)
    goals = {goal_text(goal): None for cast in _variants(name) for goal in cast.eventually}
    claims = {claim.name: claim for claim in (*module.INVARIANTS, *cast_of(name, search=True).invariants)}
    yield from _of_claims(claims.values(), name)
    defined = vars(getattr(module, "invariants", module)).values()  # a cast may have some only with an option
    others = (each for each in defined if isinstance(each, Invariant) and each.name not in claims)
    yield from _of_claims((each for each in others if each.sentence not in goals), name)
    yield from _of_claims((goal for cast in _variants(name) for goal in cast.eventually), name)
    yield from (Sentence(goal, f"{name}, a goal") for goal in goals)
    for process in {type(process): None for each in _variants(name) for process in each.processes.values()}:
        for method in {rule.method: None for rule in process.RULES}:
            told = summary_line(inspect.getdoc(getattr(process, method)))
            if told:
                yield Sentence(told, f"{name}, {process.__name__}.{method}")


def _variants(name: str) -> Iterator[Cast]:
    """The cast of a protocol as it is, and with each of the variants that its stories choose."""
    module = protocol(name)
    yield module.cast()
    for parameter, table in CHOICES.items():
        yield from (module.cast(**{parameter: choice}) for choice in getattr(module, table, ()))


def of_lessons(subject: str = "") -> Iterator[Sentence]:
    """The offers of projects, and the names of exercises and of their tests. See `lesson_folders` for `subject`."""
    for project in (project for stop in stops() for project in stop.projects):
        if LESSONS / project.lesson in lesson_folders(subject):
            yield from _paragraphs([project.offer], f"the offer of {project.lesson}")
    for path in (folder / "test_exercise.py" for folder in lesson_folders(subject)):
        lesson = Lesson(path.parent)
        for exercise in lesson.exercises:
            where = f"{path.parent.name}, {exercise.name}"
            yield from (Sentence(text, where) for text in (exercise.question, *_asked(lesson, exercise.name)) if text)
            for story in () if lesson.is_project else stories_of(lesson, exercise):
                texts = (story.told, story.question, *story.choices, story.think)
                yield from (Sentence(text, where) for text in texts if text)
        for group in ast.parse(path.read_text(encoding="utf-8")).body:
            if isinstance(group, ast.ClassDef) and group.name.startswith("Test"):
                where = f"{path.parent.name}, {group.name.removeprefix('Test')}"
                yield from (Sentence(text, where) for text in _names(group))
        yield from (Sentence(text, path.parent.name) for text in _said_in(path))
        comments = re.findall(r"^ +(?:expect|run until) .*?  # (.+)", path.read_text(encoding="utf-8"), re.MULTILINE)
        yield from (Sentence(text, f"{path.parent.name}, why a story needs a claim") for text in comments)


def _asked(lesson: Lesson, exercise: str) -> Iterator[str]:
    """The question that the rule of an exercise raises as long as nobody has written it."""
    module = ast.parse(lesson.read("exercise.py"))
    classes = (node for node in module.body if isinstance(node, ast.ClassDef))
    for node in ast.walk(module if lesson.is_project else next(each for each in classes if each.name == exercise)):
        match node:
            case ast.Call(ast.Name("NotImplementedError"), [text]):
                yield template(text)


def _names(group: ast.ClassDef) -> Iterator[str]:
    yield from filter(None, [summary_line(ast.get_docstring(group))])
    for test in group.body:
        if isinstance(test, ast.FunctionDef) and test.name.startswith("test_"):
            yield summary_line(ast.get_docstring(test)) or sentence_of(test.name)
            ids = (it.value for mark in test.decorator_list for it in getattr(mark, "keywords", ()) if it.arg == "ids")
            yield from (f": {template(each)}" for listed in ids for each in getattr(listed, "elts", ()))
            calls = (node for node in ast.walk(test) if isinstance(node, ast.Call))
            yield from (template(call.args[0]) for call in calls if getattr(call.func, "id", "") == "Case")


def of_solutions(subject: str = "") -> Iterator[Sentence]:
    """Why each exercise is solved as it is, in paragraphs. See `lesson_folders` for `subject`."""
    for path in (folder / "solution.py" for folder in lesson_folders(subject)):
        lesson = Lesson(path.parent)
        for exercise in lesson.exercises[:1] if lesson.is_project else lesson.exercises:
            for text in filter(None, lesson.solution(exercise).reasons.split("\n\n")):
                yield Sentence(" ".join(text.split()), f"{path.parent.name}, {exercise.name}")


def _texts_in(diagram: Diagram | None) -> list[str]:
    if diagram is None:
        return []
    labels = [text for arrow in diagram.arrow for text in (arrow.phase, arrow.does)]
    return [diagram.title, diagram.left, diagram.right, *labels]


def of_steps(subject: str) -> Iterator[Sentence]:
    """The texts of the steps of a subject's lessons, in paragraphs."""
    for folder in lesson_folders(subject):
        steps = steps_of(Lesson(folder))
        for step in steps.all:
            yield from _paragraphs((step.title, step.situation, step.harm, step.rule), f"the step {step.name}")
        yield from _paragraphs([steps.ending], f"{folder.name}, after the last step")
        yield from _paragraphs(_texts_in(steps.diagram), f"{folder.name}, the diagram")
    for unit in listed_units():
        if unit.lessons[0].folder in lesson_folders(subject):
            yield from _paragraphs([unit.file.title, unit.ending], f"the unit {unit.name}")
    for trip in (trip for stop in stops() if subject and stop.system == subject for trip in stop.side_trips):
        yield from _paragraphs([trip.title], "a side trip")
    described = built_in().get(subject)
    if described and described.own_system:
        yield Sentence(described.own_system.offer, "the learner's system")
    for program in described.own_programs.values() if described else ():
        texts = [program.name, program.offer, program.about, program.simulation_scope]
        yield from _paragraphs(texts, "a program on the learner's system")


def of_turns(protocol: str) -> Iterator[Sentence]:
    for name in turns_of(protocol):
        turn = load_turn(name)
        yield from _paragraphs([turn.question, turn.event, *turn.heard.values()], f"the turn {name}")
        for move in turn.moves:
            narration = _in_script(turn.run_file(move).read_text(encoding="utf-8"))
            yield from _paragraphs((move.text, *narration, move.why), f"the turn {name}, {move.name}")


def _paragraphs(texts: Iterable[str], where: str) -> Iterator[Sentence]:
    for text in texts:
        yield from (Sentence(" ".join(part.split()), where) for part in text.split("\n\n") if part.strip())


def of_code(*folders: str, of: str = "") -> Iterator[Sentence]:
    """What the code in these folders gives to `tr`, and the things that it counts with `counted`.

    Only the files of the protocol `of` count, or else those of none.
    """
    gone = [folder for folder in folders if not (PACKAGE / folder / "__init__.py").is_file()]
    assert not gone, f"{gone} must have moved, and 'make sentences' would drop the translations of their sentences"
    for path in sorted(path for folder in folders for path in (PACKAGE / folder).rglob("*.py") if owner(path) == of):
        yield from _of_file(path, _said_in(path))


def _of_file(path: Path, texts: Iterable[str]) -> Iterator[Sentence]:
    """Only a subject's catalogue is divided by role. The browser gets each of the others whole, or not at all.

    Short labels stay in the simulator, except those of exercises. Figures and problems look some of them up by a
    computed text, such as the name of a role or of an isolation level, and no search of the code finds that.
    """
    in_simulator = not owner(path) or role_of(path.relative_to(PACKAGE.parent).as_posix()) is Role.SIMULATOR
    where = path.relative_to(PACKAGE).as_posix()
    for text in texts:
        is_label = "/exercises/" not in where and len(text.split()) <= LONGEST_LABEL
        yield Sentence(text, where, in_simulator or is_label)


def _said_in(path: Path) -> Iterator[str]:
    tree = ast.parse(path.read_text(encoding="utf-8"))
    nodes = list(ast.walk(tree))
    assigned = [node for node in nodes if isinstance(node, ast.Assign)]
    named = [(node.lineno, name.id, node.value) for node in assigned if isinstance(name := node.targets[0], ast.Name)]
    constants = {name: value for _, name, value in named}
    in_order = sorted(named, key=lambda assignment: assignment[0])
    of_messages = (value for _, name, value in named if name in ("does", "arrives") and path.name == "messages.py")
    yield from (value.value for value in of_messages if isinstance(value, ast.Constant))
    assignments = defaultdict(list)
    for line, name, value in in_order:
        assignments[name].append((line, value))
    for node in nodes:
        if isinstance(node, ast.Call):  # several functions may use one name, each for a sentence of its own
            names = [each.id for each in node.args if isinstance(each, ast.Name)]
            latest = {name: value for name in names for line, value in assignments[name] if line < node.lineno}
            yield from _said(node, constants | latest if latest else constants)
    lines_of_choices = [node.lineno for node in nodes if isinstance(node, ast.If) and node.orelse]
    for function in nodes:
        is_function = isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef)
        if is_function and any(function.lineno < line <= function.end_lineno for line in lines_of_choices):
            yield from _said_in_branches(function, constants)


def _said_in_branches(function: ast.AST, constants: dict[str, ast.expr]) -> Iterator[str]:
    """The sentences that an `if` and its `else` assign to one variable, which a later call then uses."""
    for choice in ast.walk(function):
        if not (isinstance(choice, ast.If) and choice.orelse):
            continue
        later_calls = [call for call in ast.walk(function) if isinstance(call, ast.Call)]
        later_calls = [call for call in later_calls if call.lineno > choice.end_lineno]
        for statement in choice.body:
            match statement:
                case ast.Assign(targets=[ast.Name(id=name)], value=ast.Constant(value=str()) as value):
                    for call in later_calls:
                        if any(isinstance(each, ast.Name) and each.id == name for each in call.args[:1]):
                            yield from _said(call, constants | {name: value})


def _said(call: ast.Call, constants: dict[str, ast.expr]) -> Iterator[str]:
    """The sentences in one call. A variable has none: they are found where it gets its value."""
    for keyword in call.keywords:
        if keyword.arg == "must" and isinstance(keyword.value, ast.Constant):  # as in `trial.require` and `call.fail`
            yield str(keyword.value.value)
    match call:
        case ast.Call(
            ast.Name("tr" | "fact")
            | ast.Attribute(
                ast.Name("arrival" | "event" | "step" | "trial" | "call"), "tr" | "fact" | "given" | "step" | "fail"
            ),
            [said, *_],
        ) | ast.Call(ast.Attribute(ast.Name("trial"), "require"), [_, said, *_]):
            yield from _texts_of(said, constants)
        case ast.Call(ast.Name("counted"), [_, ast.Constant(str(thing))]):
            yield f"{{count}} {thing}s"


def _texts_of(value: ast.expr, constants: dict[str, ast.expr]) -> Iterator[str]:
    """The texts that an expression may have as its value, through any number of variables and conditions."""
    match value:
        case ast.Constant(str(text)):
            yield text
        case ast.IfExp(_, one, other):
            yield from _texts_of(one, constants)
            yield from _texts_of(other, constants)
        case ast.Name(name) if name in constants:
            others = {key: each for key, each in constants.items() if key != name}  # as in `text = text if ... else`
            yield from _texts_of(constants[name], others)


def _of_zookeeper() -> Iterator[Sentence]:
    """What ZooKeeper keeps in tables and docstrings: the words for its messages, its lint, and its client's page."""
    reads = (read.question for read in (GetData, Exists, GetChildren))
    for text in (*filter(None, KINDS.values()), *reads, *CHANGES.values(), *WITHOUT_NUMBER.values()):
        yield Sentence(text, "a part of a sentence about a message")
    for part in (*SERVER_PARTS, *LOCK_PARTS, LOCK):
        yield from (Sentence(text, "a part of the server", in_simulator=False) for text in (part.title, part.job))
    for path in sorted(PACKAGE.glob("zookeeper/teaching/simulation/harms/[a-z]*.py")):
        module = descriptor("zookeeper").code(f"teaching.simulation.harms.{path.stem}")
        yield from _of_claims([value for value in vars(module).values() if isinstance(value, Invariant)], "a harm")
    yield from _of_claims(ALONE_BY_MODULE.values(), "a harm")
    yield from _of_lint_file(PACKAGE / "zookeeper" / "teaching" / "lint.py")
    documented = [value for group in client_reference.GROUPS for _, value in client_reference.entries(group)]
    for text in map(client_reference.summary_of, [*documented, *client_reference.error_classes()]):
        is_only_an_example = re.fullmatch(r"``[^`]+``\.", text)
        if not is_only_an_example:
            yield Sentence(text, "a docstring of the client", in_simulator=False)


def of_boards() -> Iterator[Sentence]:
    """What the board says of any protocol, and what several protocols share."""
    yield from of_code("board", "narrator", "protocols")
    yield from (Sentence(name, "the name of a round") for name in ROUND_NAMES)


def of_lint() -> Iterator[Sentence]:
    """What `lint` finds, and what to do instead."""
    for name in ("processes.py", "trial.py"):
        yield from _of_lint_file(PACKAGE / "check" / "lint" / name)


def _of_lint_file(path: Path) -> Iterator[Sentence]:
    texts = _finished(ast.parse(path.read_text(encoding="utf-8")))
    return _of_file(path, (text for text in texts if len(WORDS.findall(text)) > 1))


def of_checker() -> Iterator[Sentence]:
    """The verdicts of searches, whose lines are shown clause by clause."""
    for label in ("claim:", "bound:", "searched:", "at risk:", "ended by:", "walks:", "growing:"):
        yield Sentence(label, "the label of a line")
    yield from (Sentence(said, "a verdict") for said in VERDICTS_OF_SEARCHES)
    yield from of_code("check", "course/classroom", "course/sweep")
    yield from _of_claims((ANSWERED, linearizable), "a claim of a service")
    yield from (Sentence(said, "why a claim of a service fails") for said in (*OF_SERVICES, *OF_COMMIT))
    for label in (
        "seed",
        "faults",
        "shrunk",
        "before",
        "always",
        "at last",
        "played",
        "struck",
        "drawn",
        "progress",
        "untried",
        "decided",
        "weak",
        "not done",
        "interrupted",
    ):
        yield Sentence(f"{label}:", "the label of a line, after random runs")
    yield from (Sentence(said, "random runs") for said in RANDOM_RUNS)
    yield from (Sentence(text, f"the fault {kind}") for kind, text in KINDS_OF_FAULTS.items())
    yield from (Sentence(said, "a sweep") for said in (*SWEEPS, *COUNTERS))
    for one, many in FAULTS.values():
        yield from (Sentence(f"{{count}} {what}", "faults in a bound") for what in (one, many))
    for place in CHECKER:
        tree = ast.parse((PACKAGE / "check" / place).read_text(encoding="utf-8"))
        for text in _finished(tree):
            for clause in (text.partition(":    ")[2] or text).strip("; ").split("; "):
                if len(WORDS.findall(clause)) > 1 and not UNSAID.search(clause):
                    yield Sentence(clause, f"check/{place}")


def of_player() -> Iterator[Sentence]:
    """What the figures of the site say: the texts that their scripts give to `lab.tr`."""
    for path in sorted(PLAYER.rglob("*.js")):
        for text in SAID_IN_SCRIPTS.findall(path.read_text(encoding="utf-8")):
            yield Sentence(text, path.name)


def of_screen() -> Iterator[Sentence]:
    """The words of the stepping screen: what its code says, and its tables."""
    tables = (GROUPS, BOARD_GROUPS, START_GROUPS, TOUR_GROUPS, LECTURE_GROUPS, SPEAKER_GROUPS, SHOW_GROUPS)
    for group, keys in (each for table in tables for each in table.items()):
        yield Sentence(group, "keys")
        yield from (Sentence(text, f"key {key.shown}") for key in keys for text in (key.word, key.does) if text)
    yield from (Sentence(meaning, f"sign {sign}") for sign, meaning in SIGNS)
    yield from (Sentence(word, "a group of possible steps") for word in STEP_GROUPS)
    yield from (Sentence(word, "a kind of event") for word in VERBS.values())
    yield from (Sentence(word, "the state of a node") for word in STATUS_SIGNS)
    yield from of_code("tui")


def of_runs() -> Iterator[Sentence]:
    """What commands print of runs and lessons."""
    yield from of_code("cli", "kernel", "presentation", "sim", "scenarios", "plugins", "user_code")
    yield from of_code("net/on_tcp", "language")
    late_lock = PACKAGE / "migrations" / "late_lock.py"
    yield from _of_file(late_lock, _said_in(late_lock))
    yield from (Sentence(word, "the result of an exercise") for _, word, _ in VERDICTS.values())


def of_reasons() -> Iterator[Sentence]:
    """What protocols and the simulator say of a run: why an invariant fails, or why something is impossible."""
    yield from _reasons("")
    yield from (Sentence(text, "a violated invariant") for text in COMPOSED)
    yield Sentence("{node}'s rule {rule} raised {error} on {message}: {why}", "kernel/failure.py")


def _reasons(of: str) -> Iterator[Sentence]:
    for place in REASONS:
        for path in sorted(path for path in PACKAGE.glob(place) if owner(path) == of):
            tree = ast.parse(path.read_text(encoding="utf-8"))
            if path.name == "wrong_variants.py":  # only its invariants speak to the reader
                tree.body = [node for node in tree.body if _is_invariant(node)]
            where = str(path.relative_to(PACKAGE))
            texts = (text for text in _finished(tree) if len(WORDS.findall(text)) > 1 and "\\" not in text)
            yield from (Sentence(text, where) for text in texts if not re.fullmatch(r"/\S+", text))
    for path in sorted(path for path in (PACKAGE / "protocols").rglob("*.py") if owner(path) == of):
        for call in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            match call:
                case ast.Call(
                    ast.Name("Awaited") | ast.Attribute(attr="refuse" | "sound_alarm"),
                    [ast.JoinedStr() | ast.Constant(), *_],
                ):
                    yield from (Sentence(text, str(path.relative_to(PACKAGE))) for text in _finished(call.args[0]))


def _is_invariant(node: ast.stmt) -> bool:
    return any(ast.unparse(mark).startswith("invariant(") for mark in getattr(node, "decorator_list", ()))


def _finished(node: ast.AST) -> Iterator[str]:
    """The texts in a piece of code, without docstrings and decorators; also those inside the values of a text."""
    match node:
        case ast.Expr(ast.Constant()):
            return
        case ast.Constant(str()) | ast.JoinedStr():
            yield template(node)
    for name, value in ast.iter_fields(node):
        if name != "decorator_list" and not (isinstance(node, ast.JoinedStr) and name == "value"):
            for part in value if isinstance(value, list) else [value]:
                if isinstance(part, ast.AST) and not (
                    isinstance(node, ast.JoinedStr) and isinstance(part, ast.Constant)
                ):
                    yield from _finished(part)


def template(text: ast.expr) -> str:
    """A text of the code with its placeholders. A value is named after the variable in it."""
    match text:
        case ast.Constant(str(words)):
            return words
        case ast.JoinedStr(parts):
            names: list[str] = []
            told = []
            for part in parts:
                if isinstance(part, ast.FormattedValue):
                    name = _variable(part.value)
                    names.append(name)
                    told.append(f"{{{name}{names.count(name) if names.count(name) > 1 else ''}}}")
                else:
                    told.append(template(part))
            return "".join(told)
    raise ValueError(f"line {text.lineno}: this is no text that can be translated: {ast.unparse(text)}")


def _variable(value: ast.expr) -> str:
    """The name of a value in a text: ``node`` for ``self.node``, ``nodes`` for ``', '.join(nodes)``."""
    called = {id(node.func) for node in ast.walk(value) if isinstance(node, ast.Call)}
    names = [node.attr for node in ast.walk(value) if isinstance(node, ast.Attribute) and id(node) not in called]
    names += [node.id for node in ast.walk(value) if isinstance(node, ast.Name) and id(node) not in called]
    return next((name for name in names if name != "self"), "value").strip("_")
