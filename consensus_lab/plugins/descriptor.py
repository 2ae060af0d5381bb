"""A protocol's descriptor: the file `protocol.toml` in its folder, which says all that its cast cannot say.

It is data, so the protocols can be listed without importing one. Where it needs code, it has a reference such as
``teaching.player:PLAYER``. Its first part is a module in the same folder, or a module of this package by its whole
name. Its second part is a name in that module. A reference without a second part means the module itself.
Parameters of a cast are written as on the command line: ``servers=5, reads=lease``.
"""

# Listing the subjects needs none of their code, and so no kernel.
__lazy_modules__ = [
    "consensus_lab.kernel",
    "consensus_lab.kernel.cast",
]

import importlib
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import MISSING, dataclass, field, fields, is_dataclass, replace
from functools import cache, lru_cache
from itertools import chain
from pathlib import Path
from typing import Any, get_args, get_origin

from consensus_lab.installation import PROTOCOLS, file_of, offered, subject_folders
from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import PACKAGE_PREFIX, cast_words
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.toml_text import parsed_toml
from consensus_lab.migrations.descriptors import without_retired_keys
from consensus_lab.user_code.user_files import read_text, suggest
from consensus_lab.user_code.user_modules import load_module

FILE = "protocol.toml"
TEACHING = "teaching"
"""The subfolder with what teaches a protocol. A package may also keep all of that beside its descriptor."""
PACKAGE = Path(__file__).parents[1]
PARTS = {
    "VALUE": "(.+)",
    "WORD": r"(\S+)",
    "NUMBER": "(-?[0-9]{1,9})",
    "BYTES": "((?a:[a-zA-Z0-9]{1,8}))",
    "SERVER": r"(\S+)",
}
"""The placeholders in a pattern for a line that a viewer types, such as ``set WORD VALUE``, with their regexes."""
RESERVED = {
    *("ping", "copies", "clocks", "transactions", "two-phase-commit", "three-phase-commit", "voting", "paxos"),
    *("multi-paxos", "election", "zab", "zookeeper", *(f"{lesson:02}" for lesson in (*range(17), *range(20, 25)))),
}
"""The names of protocols and the numbers of lessons that no other package can take: those of release 0.4.0.

Do not add newer ones. Another package may have used such a name before the course did, and must keep working.
"""
COURSE_FIRST = "CONSENSUS_LAB_COURSE_FIRST"
"""While this environment variable is 1, no installed package can take a name from the course."""
Texts = tuple[str, ...]
Bound = Mapping[str, int | str]
"""Arguments of `check.explore`, such as ``{ crashes = 1, timeouts = 1 }``."""


@dataclass(frozen=True)
class FreeBoard:
    """A cast without a script, on which the viewer chooses what happens. `cast` has its parameters as text."""

    title: str
    cast: str = ""


@dataclass(frozen=True)
class BoundedSearch:
    """A model check that tries every schedule of a cast within a bound, such as one crash.

    With `twice`, the first node gets a second request.
    """

    bound: Bound
    cast: str = ""
    twice: bool = False


@dataclass(frozen=True)
class Check:
    """A search that ``consensus-lab check`` runs by default, or suggests. `cast` has its parameters as text."""

    about: str  # a sentence that says which runs it covers, or why it is worth trying
    cast: str = ""
    options: str = ""  # the command's other options, such as "--crashes 1 --timers late"
    command: str = "check"  # a suggestion may be for "fuzz" instead


@dataclass(frozen=True)
class Edits:
    """How the site tests a rule that a reader has edited in the browser: by random runs, and by model checking.

    Leave `proof` empty if a browser is too slow to check the faults that matter, such as a change of leader. An edit
    can then be refuted, but is never called proved.
    """

    events: int = 4_000  # the number of steps in all random runs together; with 0 a free board offers no rule to edit
    random: Texts = ("",)  # the parameters of each cast for those random runs; "" is the default cast
    proof: tuple[BoundedSearch, ...] = ()  # the searches that a green verdict needs
    related: tuple[BoundedSearch, ...] = ()  # small searches in other casts that share the rules
    # The parameters that only shorten a figure's story. An edit is also tested in the story's cast without them.
    without: Texts = ()
    invariants: Texts = ()  # references to invariants that the casts do not list; they are judged in stories, too
    planned_invariants: Texts = ()  # references to invariants that are judged only in `random`, `proof` and `related`
    planned_goals: Texts = ()  # references to goals that the runs of those casts must reach in the end


@dataclass(frozen=True)
class Tour:
    """The opening tour for beginners, which leads the home page and the start page. `board/tour.py` plays it."""

    story: str  # the name of its file, which stands beside the folder `stories`
    # The paths that the terminal offers at its end. Each key describes one, and its value names the first story.
    paths: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class OwnSystem:
    """A real system that runs on the rules of all of a learner's lessons. The course's path has a stop for it."""

    command: Texts  # the arguments of `consensus-lab` that run it in the terminal, until the learner leaves
    work_option: str = ""  # the option of that command that takes one of the learner's files
    choice_option: str = ""  # the option for a file into which it writes the name of a lesson that should open next
    name: str = ""  # as in "Run my NAME"
    about: str = ""  # a sentence for the start page, which says what happens there
    parts: str = ""  # a reference to a function that describes its parts for the site's picture
    story: str = ""  # the story that the site plays on the learner's rules, since a browser cannot start the system
    simulation: str = ""  # or a reference to a function that plays the learner's actions: see player/step/trial.js
    simulation_scope: str = ""  # sentences that say what that simulation runs, if it leaves out some of their rules
    # For each lesson that repeats earlier work, a reference to its `Filler`: see course/steps/earlier_work.py.
    fill_in: Mapping[str, str] = field(default_factory=dict)
    remedies: str = ""  # a reference to a function that says why it cannot run a class: see grading/admission.py
    built_on: Texts = ()  # the other subjects whose classes it runs

    @property
    def offer(self) -> str:
        """In English. It is translated as a whole, because the name may be a common noun."""
        return f"Run my {self.name}"


@dataclass(frozen=True)
class Subcommand:
    """A command of a subject of the course. `cli/subject_commands.py` reads these."""

    code: str  # a reference to its `click.Command`
    heading: str = ""  # under which `consensus-lab --help` lists it
    summary: str = ""


@dataclass(frozen=True)
class Marker:
    """A line ``<!-- NAME: ARGUMENTS -->`` in a page of the site. Both functions get the words of ARGUMENTS."""

    text: str  # a reference to the function that returns the Markdown or HTML that replaces the line
    files: str = ""  # and to one that returns the files that this text loads, by their paths beside the page
    cache: bool = False  # whether the result depends only on the package's files, so that a build may reuse it


@dataclass(frozen=True)
class Recipes:
    """The clients of this subject run recipes: ``async def`` functions, which its cast takes as `recipe`."""

    lint: str  # a reference to its `RecipeLint`
    package: str = ""  # the subpackage with its own recipes, which a reader may edit in the browser


@dataclass(frozen=True)
class ScheduleCheck:
    """Settings for the site's button "Check every schedule", which runs the model checker. Most protocols need none."""

    claims: str = ""  # a reference to the function that returns those invariants of a cast that can fail in it
    nothing_claimed: str = ""  # the sentence for a cast without such invariants
    timeouts: str = ""  # the label of the number of timeouts
    # By the name of a story whose bug needs more timeouts than the panel usually allows: how many it needs.
    timeouts_of_stories: Mapping[str, int] = field(default_factory=dict)
    server_roles: Texts = ()  # further roles whose nodes are counted as servers
    workload: str = ""  # the parameter whose value describes the requests better than a list of them
    counting_requests: Texts = ()  # references to invariants that a reader would break merely by adding a request


@dataclass(frozen=True)
class Alarm:
    """Settings for the alarm, the line below a picture that reports violated invariants. Each lists invariants by name.

    The settings of the course's protocols apply to every cast, because a user's cast may reuse their invariants.
    """

    # The alarm names the lowest rank first, and invariants without a rank last. What a protocol guarantees its users
    # should come before the steps of its proof.
    ranks: Mapping[str, int] = field(default_factory=dict)
    # Invariants that are only steps in the proof of another one. After another violation, the alarm merely names them.
    lemmas: Texts = ()


@dataclass(frozen=True)
class BrowserAnswer:
    """Answers a question that a script of the site puts to the browser's Python."""

    code: str  # a reference to a function that takes the question, and returns a value for JSON
    preload: bool = False  # whether to import it when Python starts, so that the first answer comes at once


@dataclass(frozen=True)
class InBrowser:
    """What the subject does in the browser. Modules and packages are named as in a reference."""

    answers: Mapping[str, BrowserAnswer] = field(default_factory=dict)  # by the key "ask" of the question
    editable: Texts = ()  # the modules with rules that a reader may edit, if the subject is not in `protocols/`
    editable_without_recipe: Texts = ()  # those that are offered only where no client runs a recipe
    for_grader: Texts = ()  # only lessons download these, as they do `teaching.exercises`
    left_out: Texts = ()  # nobody downloads these, nor `teaching.widgets`


@dataclass(frozen=True)
class Descriptor:
    """The contents of a file `protocol.toml`, with a field for each key.

    Only `name` is required, and the protocol's casts must have the same name. A *reference* is a text such as
    ``teaching.player:PLAYER``, which names an object that is imported only when it is needed.
    """

    name: str
    title: str = ""  # the title of its free board, which is a cast without a script for the viewer to play with
    abbreviations: Texts = ()  # the short names that commands accept for it, such as "2pc"
    chapter: str = ""  # the heading of its stories on the start page; several protocols may share one
    order: int = 1_000  # its place among the protocols
    module: str = ""  # a reference to the module with `cast` and `messages`, if that is not the package itself

    # Stories are named without the protocol, unless they belong to another one.
    first_stories: Texts = ()  # listed in this order before the others, which keep the order of their files
    unlisted_stories: Texts = ()  # left out of lists, although their names still work
    key_stories: Texts = ()  # the few stories that a lecture needs
    pairs: tuple[tuple[str, str], ...] = ()  # stories that are best seen side by side
    keywords: str = ""  # the words by which a teacher may search for the protocol
    topics: Mapping[str, Texts] = field(default_factory=dict)  # words that titles lack, and their stories, best first

    # A free board is a cast without a script, on which the viewer makes things happen.
    cast: str = ""  # the parameters of its free board
    boards: Mapping[str, FreeBoard] = field(default_factory=dict)  # further free boards, opened as PROTOCOL:KEY
    # The titles of free boards by their parameters, such as "reads=lease". The first entry that matches is used.
    variant_titles: Mapping[str, str] = field(default_factory=dict)
    # Every picture of a run shows its variant's title, unless its key is listed here as neither broken nor simplified.
    standard_variants: Texts = ()
    needs_everyone: bool = False  # it has no quorums and needs all servers, which each side of a partition then says
    settings: Mapping[str, Texts] = field(default_factory=dict)  # the values of parameters that a menu offers
    # For a parameter, the settings that a free board takes with it, such as "check_quorum=yes" with "pre_vote".
    implies: Mapping[str, str] = field(default_factory=dict)
    of_one_size: Texts = ()  # the parameters that are reset when the viewer changes the number of nodes
    of_one_run: Texts = ()  # the parameters that are reset when the cast of a story becomes a free board
    fixed_size: bool = False  # if true, the viewer cannot change the number of nodes
    board_group: str = ""  # the heading of its free boards in the playground's menu, if they need one of their own
    experiments: str = ""  # a reference to its `Experiments`, if "what if" offers more than it does for any cast

    # `typed` describes the lines that a viewer may type. Each key is an example of such a line. Its value has the
    # line's pattern and the message that the line stands for. An empty table says that requests carry no value. If
    # there is no table, the requests of the cast serve as the examples.
    typed: Mapping[str, tuple[str, str]] | None = None
    commands: Texts = ()  # examples for clients that take a language instead of patterns
    read_command: str = ""  # a reference to the function that makes a request of such a line
    requests: Mapping[str, Texts] = field(default_factory=dict)  # always offered, by role, by node, or to "any" node

    # A *reference* is a text such as "teaching.player:PLAYER". It names an object that is imported only when needed.
    player: str = ""  # a reference to the `Player` that describes it to `contrast`, which compares protocols
    rivals: Texts = ()  # protocols that solve the same problem
    verdicts: Texts = ()  # references to the classes of decisions that `contrast` prints by name, such as Commit
    problems: Mapping[str, Texts] = field(default_factory=dict)  # references to kinds of problems, by chapter
    wrong_variants: str = ""  # a reference to the module whose classes have the decorator `@wrong`
    widgets: Texts = ()  # references to the modules with its widgets
    history: tuple[str, str] | None = None  # a reference to a `Reading` of its clients' calls, and the model's name
    models: Mapping[str, str] = field(default_factory=dict)  # references to further models of linearizability, by name
    log: str = ""  # a reference to its class as a replicated log, for `zk ensemble --log NAME`
    real_log: str = ""  # a reference to the class that real servers run instead, if they need more, such as snapshots
    failure_report: str = ""  # a reference to a function whose report replaces the last steps of a failing run
    judged: str = ""  # a reference to the function that says what its tests have played in a finished lesson
    for_answers: Texts = ()  # the modules of `teaching.exercises` that a student's answer may import
    recipes: Recipes | None = None

    rules: Texts = ("variant",)  # the parameters that choose its rules; the others only say who takes part
    # For each role of nodes, the parameters that take code which runs inside such a node: "recipe", "part" or both.
    inner_roles: Mapping[str, Texts] = field(default_factory=dict)
    # The methods with a deliberate mistake, such as "BoxOffice.restore", besides those in `wrong_variants`. In a story
    # that shows the harm of such a rule, the site's editor opens on it.
    faulty_rules: Texts = ()
    # `check NAME` without options runs the first of these searches, and then suggests the others.
    checks: tuple[Check, ...] = ()
    caveats: Texts = ()  # what a proof for this cast does not show; `check` prints each in a line "weak:"
    needs_clocks: bool = False  # whether it is safe only if timers keep their times, which a search ignores
    edits: Edits = Edits()
    always_faulty: bool = False  # whether "Check every schedule" allows a crash and a timeout in any story
    timer_per_node: bool = False  # whether that search needs a timeout for each node
    schedules: ScheduleCheck = ScheduleCheck()
    alarm: Alarm = Alarm()
    browser: InBrowser = InBrowser()
    markers: Mapping[str, Marker] = field(default_factory=dict)  # further kinds of markers for pages, by their names

    # The next eight keys are ignored in the descriptors of other packages.
    tour: Tour | None = None
    own_system: OwnSystem | None = None
    own_programs: Mapping[str, OwnSystem] = field(default_factory=dict)  # the learner's clients of that system
    shell: str = ""  # a reference to the class that runs the commands of a step's shell: see tui/course/shell.py
    # References to functions that offer experiments for any cast with a certain parameter, by that parameter's name.
    experiments_by_parameter: Mapping[str, str] = field(default_factory=dict)
    subcommands: Mapping[str, Subcommand] = field(default_factory=dict)  # of `consensus-lab`, by their names
    attach: str = ""  # a reference to the function that shows its running servers for `play --attach`
    example_request: str = ""  # a reference to the function that returns the request of a lecture's `request` slide

    # Values that replace those above for casts with a certain parameter. A key is a text such as "reads=lease".
    when: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)

    folder: Path | None = None  # not a key: where the file is; None for a protocol that has none
    package: str = ""  # not a key: the module that holds its code; empty for a user's file

    def story(self, name: str) -> str:
        """The full name of a story that the descriptor mentions, such as ``paxos/duel`` for ``duel``."""
        return name if "/" in name else f"{self.name}/{name}"

    def material(self, name: str) -> Path | None:
        """A file or folder that teaches this protocol, such as ``stories``. None if it has none of that name."""
        if self.folder is None:
            return None
        for path in (self.folder / TEACHING / name, self.folder / name):
            if path.exists():
                return path
        return None

    def code(self, reference: str) -> Any:
        """Import the module or object that a reference such as ``teaching.player:PLAYER`` names. Raises BadInput."""
        module_name, _, name = reference.partition(":")
        try:
            if self.folder and not self.package and not module_name.startswith(PACKAGE_PREFIX):
                # A user's folder is no package, so its modules are loaded by their files.
                module = load_module(self.folder / f"{module_name.replace('.', '/')}.py")
            else:
                module = importlib.import_module(self.absolute(module_name))
            return getattr(module, name) if name else module
        except (Exception, SystemExit) as error:  # a teacher's module may raise anything
            raise BadInput(f"the {FILE} of {self.name} names {reference!r}, which cannot be loaded: {error}") from None

    def code_of_type[Loaded](self, reference: str, expected: type[Loaded]) -> Loaded:
        """The object that a reference names. Raises BadInput, also if it is no instance of the `expected` class."""
        value = self.code(reference)
        if not isinstance(value, expected):
            raise BadInput(f"the {FILE} of {self.name} names {reference!r}, which is not a {expected.__name__}")
        return value

    def function(self, reference: str) -> Callable[..., Any]:
        """The function that a reference names. Raises BadInput, also if it names something else."""
        function: Callable[..., Any] = self.code(reference)
        if not callable(function) or not hasattr(function, "__name__"):
            raise BadInput(f"the {FILE} of {self.name} names {reference!r}, which is not a function")
        return function

    def absolute(self, reference: str) -> str:
        """A reference with the whole name of its module, as in ``consensus_lab.protocols.paxos.messages:Ballot``."""
        return reference if reference.startswith(PACKAGE_PREFIX) else f"{self.package}.{reference}"

    def fitting(self, words: tuple[tuple[str, str], ...]) -> Descriptor:
        """This descriptor as it applies to a cast with these parameters, given as pairs such as ``("reads", "lease")``.

        The file may have a table such as ``[when."reads=lease"]``, whose values then replace the usual ones.
        """
        overrides: dict[str, Any] = {}
        for parameter, text in words:
            overrides.update(self.when.get(f"{parameter}={text}", {}))
        return replace(self, **overrides) if overrides else self

    def mentions(self) -> Iterator[tuple[str, str, Iterable[str]]]:
        """Yield all names in the descriptor, so that `cli.scenarios` can check that the things which they name exist.

        Each entry has a key of the file, the kind of thing that this key names, and the names. An example is
        ``("rivals", "protocol", ["zab"])``.
        """
        yield "first_stories", "story", map(self.story, self.first_stories)
        yield "unlisted_stories", "story", map(self.story, self.unlisted_stories)
        yield "key_stories", "story", map(self.story, self.key_stories)
        yield "pairs", "story", map(self.story, chain.from_iterable(self.pairs))
        yield "topics", "story", map(self.story, chain.from_iterable(self.topics.values()))
        yield "tour.paths", "story", map(self.story, self.tour.paths.values() if self.tour else ())
        yield "schedules.timeouts_of_stories", "story", map(self.story, self.schedules.timeouts_of_stories)
        yield "rivals", "protocol", self.rivals
        yield from self._mentions_of_casts()
        yield from self._mentions_of_requests()
        if self.history:
            reading, model = self.history
            yield "history", "model", [model]
            yield "history", "code", [reading]
        yield "problems", "function", chain.from_iterable(self.problems.values())
        yield "edits", "code", self.edits.invariants + self.edits.planned_invariants + self.edits.planned_goals
        yield from self._further_references()

    def _mentions_of_casts(self) -> Iterator[tuple[str, str, Iterable[str]]]:
        """Yield (key, kind of thing, names) for the keys that name parameters, whole casts, or bounds of searches."""
        yield "inner_roles", "parameter", chain.from_iterable(self.inner_roles.values())
        yield "of_one_size", "parameter", self.of_one_size
        yield "of_one_run", "parameter", self.of_one_run
        has_default_rules = self.rules == Descriptor.rules  # the default names a parameter that a cast need not have
        yield "rules", "parameter", () if has_default_rules else self.rules
        yield "edits.without", "parameter", self.edits.without
        yield "cast", "cast", [self.cast]
        yield "boards", "cast", [board.cast for board in self.boards.values()]

        # These three keys give only some parameters, which must fit together with those of the free board.
        casts_of_settings = []
        for parameter, values in self.settings.items():
            casts_of_settings += [f"{self.cast},{parameter}={value}" for value in values]
        yield "settings", "cast", casts_of_settings
        yield "implies", "parameter", self.implies
        yield "implies", "cast", [f"{self.cast},{words}" for words in self.implies.values()]
        yield "variant_titles", "cast", [f"{self.cast},{words}" for words in self.variant_titles if words]
        yield "when", "cast", [f"{self.cast},{words}" for words in self.when]

        yield "checks", "cast", [search.cast for search in self.checks]
        yield "edits.random", "cast", [cast for cast in self.edits.random if cast]
        for key, searches in (("edits.proof", self.edits.proof), ("edits.related", self.edits.related)):
            yield key, "cast", [search.cast for search in searches]
            yield key, "bound", [argument for search in searches for argument in search.bound]

    def _mentions_of_requests(self) -> Iterator[tuple[str, str, Iterable[str]]]:
        """Yield (key, kind of thing, names) for the keys that describe requests. ``Propose(red)`` names ``Propose``."""
        yield "requests", "role or node", sorted(self.requests.keys() - {"any"})
        offered_messages = chain.from_iterable(self.requests.values())
        yield "requests", "message", [message.partition("(")[0] for message in offered_messages]
        typed_forms = (self.typed or {}).values()
        yield "typed", "message", [message.partition("(")[0] for _pattern, message in typed_forms]

    def _further_references(self) -> Iterator[tuple[str, str, Iterable[str]]]:
        """Yield (key, "code", references) for the keys that refer to code, as in ``teaching.player:PLAYER``."""
        markers = self.markers.values()
        references_by_key = {
            "module": [self.module],
            "read_command": [self.read_command],
            "experiments": [self.experiments],
            "experiments_by_parameter": list(self.experiments_by_parameter.values()),
            "player": [self.player],
            "verdicts": list(self.verdicts),
            "wrong_variants": [self.wrong_variants],
            "widgets": list(self.widgets),
            "models": list(self.models.values()),
            "log": [self.log],
            "real_log": [self.real_log],
            "failure_report": [self.failure_report],
            "judged": [self.judged],
            "for_answers": list(self.for_answers),
            "recipes.lint": [self.recipes.lint] if self.recipes else [],
            "schedules": [self.schedules.claims, *self.schedules.counting_requests],
            "browser.answers": [answer.code for answer in self.browser.answers.values()],
            "markers": [marker.text for marker in markers] + [marker.files for marker in markers],
            "own_system.parts": [self.own_system.parts] if self.own_system else [],
            "own_system.remedies": [self.own_system.remedies] if self.own_system else [],
            "shell": [self.shell],
            "attach": [self.attach],
            "example_request": [self.example_request],
        }
        for key, references in references_by_key.items():
            yield key, "code", filter(None, references)  # an empty reference means that the key is not set


# -- finding ----------------------------------------------------------------------------------------------------------


@cache
def built_in() -> Mapping[str, Descriptor]:
    """The protocols of this package by name, in the order of the course."""
    subjects = [read(folder / FILE, package) for package, folder in subject_folders().items()]
    return {subject.name: subject for subject in _in_order(subjects)}


def gives_way(name: str) -> bool:
    """Whether another installed package may use this protocol name or lesson number, and so hide that of the course.

    That is allowed for all names that are not RESERVED, because the package may have used the name before the course
    did.
    """
    return name not in RESERVED and os.environ.get(COURSE_FIRST) != "1"


@contextmanager
def course_first() -> Iterator[None]:
    """In this block no installed package takes a name from the course, not even in a child process."""
    previous = os.environ.get(COURSE_FIRST)
    os.environ[COURSE_FIRST] = "1"
    try:
        yield
    finally:
        if previous is None:
            os.environ.pop(COURSE_FIRST, None)
        else:
            os.environ[COURSE_FIRST] = previous


def is_ours(name: str) -> bool:
    """Whether this name means a protocol of the course, and no installed package has taken it."""
    if name not in built_in():
        return False
    # Listing the protocols that installed packages offer is slow, so we do it only for a name that they may take.
    is_taken = gives_way(name) and name in offered(PROTOCOLS)
    return not is_taken


def descriptors() -> list[Descriptor]:
    """The descriptors of the course and of installed packages, in their order.

    An installed one that cannot be read is left out here. Its error is reported only when a user names it.
    """
    subjects = [subject for name, subject in built_in().items() if is_ours(name)]
    for name in offered(PROTOCOLS):
        if not is_ours(name):
            with suppress(BadInput):
                subjects.append(descriptor(name))
    return _in_order(subjects)


def course_then_others() -> list[Descriptor]:
    """All descriptors, those of the course first. A caller that takes the first match thus prefers the course."""
    return sorted(descriptors(), key=lambda subject: not is_ours(subject.name))


def load_from_each[Loaded](load: Callable[[Descriptor], Iterable[Loaded]]) -> list[Loaded]:
    """Call `load` with each descriptor in the order of the course, and collect all that it returns.

    An installed package whose references are wrong is left out, so that it stops nothing of the other protocols.
    """
    loaded: list[Loaded] = []
    for subject in descriptors():
        try:
            loaded += list(load(subject))
        except BadInput:
            if is_ours(subject.name):
                raise
    return loaded


def first_with(has_key: Callable[[Descriptor], object], what: str) -> Descriptor:
    """The earliest subject of the course for which `has_key` is true. If there is none, BadInput names `what`."""
    for subject in built_in().values():
        if has_key(subject):
            return subject
    raise BadInput(f"no subject of the course offers {what}")


def _in_order(subjects: Iterable[Descriptor]) -> list[Descriptor]:
    return sorted(subjects, key=lambda subject: (subject.order, subject.name))


def descriptor(name: str) -> Descriptor:
    """The descriptor of the protocol of this name, or an empty one if it has none. Raises BadInput for a wrong file."""
    if is_ours(name):  # first, because it takes a while to ask the installed packages
        return built_in()[name]
    module_name = offered(PROTOCOLS).get(name, "")
    file_name = file_of(module_name) if module_name else None
    if not file_name:
        return Descriptor(name)
    module_file = Path(file_name)
    is_package = module_file.stem == "__init__"
    package = module_name if is_package else module_name.rpartition(".")[0]
    subject = _descriptor_beside(module_file, name, package)
    has_descriptor_file = subject.folder is not None
    if has_descriptor_file:
        return subject
    # There is no file for this name. A file for another name is fine beside a single module, which may share its folder
    # with other protocols. But inside the protocol's own package it is a mistake.
    descriptor_file = module_file.with_name(FILE)
    if is_package and descriptor_file.is_file():
        raise BadInput(f"{descriptor_file}: its name must be {name!r}, the same as the entry point's")
    return replace(subject, package=module_name)


def descriptor_of(cast: Cast) -> Descriptor:
    """The descriptor of a cast's protocol, with the values that apply to the cast's parameters.

    For a cast from a user's file we look beside that file, even if its protocol has the same name as one of ours.
    """
    if cast.source and not _is_installed(cast.protocol):
        subject = _descriptor_beside(Path(cast.source), cast.protocol, package="")
    else:
        subject = descriptor(cast.protocol)
    if not subject.when:  # it has no table such as [when."reads=lease"], whose values depend on the parameters
        return subject
    return subject.fitting(cast_words(cast.parameters))


def _is_installed(name: str) -> bool:
    """Whether this name means the protocol of another installed package."""
    return not is_ours(name) and name in offered(PROTOCOLS)


def nearest_descriptor(cast: Cast) -> Descriptor:
    """Like `descriptor_of`. But if a user's file has no descriptor, use that of our protocol with the same name."""
    subject = descriptor_of(cast)
    return subject if subject.folder else descriptor(cast.protocol)


def has_name_collision(cast: Cast) -> bool:
    """Whether a user's protocol has the name of one of ours, but extends none of our classes.

    Our code for drawing that protocol would not understand the user's processes.
    """
    if not cast.source or not is_ours(cast.protocol):
        return False
    return not any(_extends_one_of_our_roles(type(process)) for process in cast.processes.values())


def _extends_one_of_our_roles(process_class: type) -> bool:
    """Whether a class is or inherits from a class of this package. The kernel's `Process` does not count."""
    for base in process_class.__mro__:
        if base.__module__.startswith(PACKAGE_PREFIX) and not base.__module__.startswith(f"{PACKAGE_PREFIX}kernel."):
            return True
    return False


def _descriptor_beside(module: Path, name: str, package: str) -> Descriptor:
    """The descriptor of the protocol `name` in the folder of this module, or an empty one if there is none."""
    file = module.with_name(FILE)
    if not file.is_file():
        return Descriptor(name)
    subject = read(file, package, file.stat().st_mtime_ns)
    # Several protocols may share a folder, so the file counts only for the one that it names.
    return subject if subject.name == name else Descriptor(name)


# -- reading ----------------------------------------------------------------------------------------------------------


@cache
def read(file: Path, package: str = "", _modified: int = 0) -> Descriptor:
    """Read and check a descriptor. Raises BadInput with the file and the key that is wrong.

    `_modified` is only a part of the cache's key, so that a file is read again after it has changed.
    """
    try:
        table = without_retired_keys(dict(parsed_toml(read_text(file))))
        subject: Descriptor = _convert(Descriptor, table, path="")
        when = {words: _convert_fields(Descriptor, table, f"when.{words}.") for words, table in subject.when.items()}
        typed_tables = [subject.typed, *(overrides.get("typed") for overrides in when.values())]
        for typed_table in typed_tables:
            for pattern, message in (typed_table or {}).values():
                _check_typed_form(pattern, message)
    except ValueError as error:
        raise BadInput(f"{file}: {error}") from None
    return replace(subject, when=when, folder=file.parent, package=package)


@lru_cache(maxsize=128)
def _converted_toml(cls: type, text: str) -> Any:
    """All callers share the result, so the dataclass must be frozen."""
    return _convert(cls, parsed_toml(text), path="")


def from_toml[Loaded](cls: type[Loaded], file: Path) -> Loaded:
    """Read another TOML file whose keys are the fields of a dataclass. Raises BadInput with the key that is wrong."""
    try:
        value: Loaded = _converted_toml(cls, read_text(file))  # type: ignore[arg-type]  # A class is hashable.
    except ValueError as error:
        raise BadInput(f"{file}: {error}") from None
    return value


def placeholders_in(pattern: str) -> list[str]:
    """The placeholders in a pattern of `typed`, from left to right: ``set WORD VALUE`` has WORD and VALUE."""
    return re.findall("|".join(PARTS), pattern)


def expression(pattern: str) -> str:
    """Turn a pattern for typed lines, such as ``set WORD VALUE``, into a regex with a group for each placeholder."""
    return re.sub("|".join(PARTS), lambda part: PARTS[part[0]], pattern)


def _check_typed_form(pattern: str, message: str) -> None:
    """Check an entry of the table `typed`, which turns a viewer's line into a message. Raises ValueError.

    Its `pattern` must be a valid regex, and its placeholders must fill all gaps in the template `message`.
    """
    placeholders = placeholders_in(pattern)
    try:
        if re.compile(expression(pattern)).groups != len(placeholders):
            raise ValueError(f"{pattern!r} must have one group for each VALUE, WORD and NUMBER: write others (?:so)")
        message.format(*placeholders, session=1, cxid=1, number=1)  # a trial with arbitrary values
    except re.error:
        raise ValueError(f"{pattern!r} is not a regular expression") from None
    except LookupError:
        raise ValueError(f"{message!r} has a placeholder that its pattern does not fill") from None


# The annotations of the dataclasses above are the schema of the file. In the next functions, `hint` is one of those
# annotations, and `path` names the value's place in the file for an error, such as ``edits.events``.


def _convert_fields(cls: type, table: Mapping[str, Any], path: str) -> dict[str, Any]:
    """Convert each value of a TOML table to the type of the field with its name. Raises ValueError."""
    # These fields say where the file was found, so the file itself cannot set them.
    not_keys = ("folder", "package") if cls is Descriptor else ("file",)
    hints = {key.name: key.type for key in fields(cls) if key.name not in not_keys}
    unknown = sorted(table.keys() - hints.keys())
    if unknown:
        raise ValueError(f"there is no key {path}{unknown[0]}; {suggest(unknown[0], tuple(hints))}")
    return {key: _convert(hints[key], value, path + key) for key, value in table.items()}


def _convert(hint: Any, value: Any, path: str) -> Any:
    """Convert a TOML value to the type `hint`. Raises ValueError if it has another type."""
    if type(None) in get_args(hint):  # TOML has no None, so ``X | None`` means X
        hint = get_args(hint)[0]
    container = get_origin(hint)
    type_arguments = get_args(hint)

    if isinstance(hint, type) and is_dataclass(hint) and isinstance(value, dict):
        return _convert_table(hint, value, path)
    if container is Mapping and isinstance(value, dict):
        value_hint = type_arguments[1]
        return {key: _convert(value_hint, item, f"{path}.{key}") for key, item in value.items()}
    if container is tuple and isinstance(value, list):
        has_any_length = ... in type_arguments
        if has_any_length or len(value) == len(type_arguments):
            return tuple(_convert(type_arguments[0], item, path) for item in value)  # all items have the same type
    # What remains is a plain value. It must have the type `hint`, or one of the types of a union such as `int | str`.
    union_members = () if container in (tuple, Mapping) else type_arguments
    if hint is Any or type(value) in (hint, *union_members):
        return value
    raise ValueError(f"{path} must be {_describe_type(hint)}, not {value!r:.40}")


def _convert_table(cls: Any, table: Mapping[str, Any], path: str) -> Any:
    """Make an instance of a dataclass from a TOML table. Raises ValueError."""
    prefix = f"{path}." if path else ""
    first = fields(cls)[0]  # only the first key of a table can be required
    is_required = first.default is MISSING and first.default_factory is MISSING
    if is_required and first.name not in table:
        raise ValueError(f"the key {prefix}{first.name} is missing")
    return cls(**_convert_fields(cls, table, prefix))


def _describe_type(hint: Any) -> str:
    """What an error calls the TOML values of this type."""
    if get_origin(hint) is tuple:
        item_hints = get_args(hint)
        return "a list" if ... in item_hints else f"a list of {len(item_hints)}"
    plain_types = {str: "a text", int: "a whole number", bool: "true or false", int | str: "a whole number or a string"}
    return plain_types.get(hint, "a table")
