"""A scenario: a name, a cast with its invariants, and a script with narration.

It is a text file (see `script`), or a Python file with a function that gets a `Stage`. `Scenario.perform` runs both. If
the script fails, the result says how far it came, and why. It raises only if a rule fails at the start, and on Ctrl-C.
"""

import traceback
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from types import ModuleType

from consensus_lab.kernel import Cast, Violation
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.kernel.notation import Vocabulary
from consensus_lab.kernel.python_errors import explained
from consensus_lab.kernel.trace import Header, header_for
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.typed_text import version_in
from consensus_lab.migrations import late_lock
from consensus_lab.migrations.todays_disks import LAST_WITH_TODAYS_DISKS, expects_false_alarm, unnoticed
from consensus_lab.plugins.catalogue import (
    recast,
    refuse_unrepeatable,
    scenario_name,
    scenario_path,
    words_of,
)
from consensus_lab.presentation.picture import Thought
from consensus_lab.scenarios.claims import BadClaim
from consensus_lab.scenarios.narration import Fold, Poll
from consensus_lab.scenarios.releases import current_release, defaults_in, read_release, release_number
from consensus_lab.scenarios.script import read_script
from consensus_lab.scenarios.script_errors import ScriptError
from consensus_lab.scenarios.script_runner import MOST_STEPS, Stage, Unmet
from consensus_lab.sim import Impossible, RuleFailed, Submit, World, WorldStep, WorldTrace
from consensus_lab.sim.conditions import CALM, Conditions
from consensus_lab.sim.pickers import Diverged, Picker, Seeded
from consensus_lab.sim.reading import BadChoice
from consensus_lab.sim.trace_files import portable
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.user_code.user_files import read_text
from consensus_lab.user_code.user_modules import line_of, load_module, recipes_in, split_reference

Script = Callable[[Stage], None]
SPOKEN = (Impossible, BadChoice, BadClaim, Diverged, Unmet, RuleFailed)
"""The errors whose text is a whole sentence for the user. We report any other with the name of its class."""


class Interrupted(KeyboardInterrupt):
    """Ctrl-C: the text says what was running, and `performance` has the steps until then."""

    def __init__(self, sentence: str, performance: Performance) -> None:
        super().__init__(sentence)
        self.performance = performance


@dataclass(frozen=True)
class Scenario:
    """One story: a cast of nodes, and a script that says what happens to them.

    `title` is a line, and `summary` a paragraph. The steps that the script leaves open are drawn from `seed` and
    `conditions`.
    """

    title: str
    cast: Cast
    script: Script
    summary: str = ""
    seed: int = 1
    conditions: Conditions = CALM
    name: str = ""
    path: Path | None = None
    board: str = ""  # the name of one of the protocol's boards; its first by default
    release: str = ""  # the release that it was written for, such as "0.4.0"; empty if it does not say
    warning: str = ""  # for the user, if that release is a guess
    still: str = ""  # for a story from an archive: the text of the file that describes its still picture
    variant: str = ""  # how its protocol is broken or simplified, if the protocol's descriptor does not say that
    goals: tuple[tuple[str, str], ...] = ()  # some nodes, each with what it is trying to achieve

    @property
    def words(self) -> Vocabulary:
        """The classes of messages that the script's ``submit`` lines may name."""
        return words_of(self.cast)

    def as_in(self, release: str) -> Scenario:
        """The same story, but its cast gets the default parameters of an earlier release. Raises BadInput."""
        defaults = defaults_in(release, self.cast.protocol)
        old_defaults = {
            parameter: value for parameter, value in defaults.items() if parameter not in self.cast.parameters
        }
        if not old_defaults or self.cast.source:  # our releases do not change the defaults of a user's own cast
            return replace(self, release=release)
        cast = replace(recast(self.cast, old_defaults), invariants=self.cast.invariants, requests=self.cast.requests)
        return replace(self, cast=cast, release=release)

    def picker(self, seed: int | None = None) -> Picker:
        """The picker for what the script leaves open, and for the time after its end."""
        return Seeded(self.seed if seed is None else seed, self.conditions)

    def perform(self, seed: int | None = None, *, most: int = MOST_STEPS, may_guess: bool = False) -> Performance:
        """Run the story from the beginning. `most` limits the steps of a line ``run`` that gives no count.

        A rule that never ends is stopped. Raises CannotStart, and Interrupted after Ctrl-C.

        Release 0.4.0 took the lock of three-phase commit later than we do. So if a script's claim fails, we try again
        with that late lock. If the script then succeeds, names no release, and `may_guess` is set, we return the second
        run. The caller must then show the `warning` of its scenario, because the script may just as well be new and
        wrong.
        """
        with rule_limit():
            # The earliest saved runs name no release.
            excuses = expects_false_alarm if self._knows_only_todays_disks or not self.release else None
            performance = self._perform(Stage(self.cast, self.picker(seed), self.words, most, excuses=excuses))
            if not isinstance(performance.error, AssertionError):
                return performance
            with_late_lock = self._with_the_late_lock(seed, most)
        if with_late_lock is None:
            return performance
        if may_guess and not self.release:
            return with_late_lock
        return replace(performance, failure=f"{performance.failure}. {late_lock.LATE_LOCK}")

    @property
    def _knows_only_todays_disks(self) -> bool:
        """Whether the story names a release whose invariants read nothing of a lost disk."""
        return bool(self.release) and release_number(self.release) <= release_number(LAST_WITH_TODAYS_DISKS)

    def _with_the_late_lock(self, seed: int | None, most: int) -> Performance | None:
        """Run the story with three-phase commit as release 0.4.0 had it. None if that does not apply, or the script
        fails.
        """
        if not late_lock.has_changed_its_lock(self.cast):  # it is not three-phase commit
            return None
        try:
            warning = late_lock.guess_warning(self.path or self.title)
            old_story = replace(self.as_in(late_lock.LAST_WITH_LATE_LOCK), warning=warning)
            performance = old_story._perform(Stage(old_story.cast, self.picker(seed), self.words, most))
        except BadInput:
            return None
        return None if performance.failure else performance

    def _perform(self, stage: Stage) -> Performance:
        try:
            self.script(stage)
        except (Exception, SystemExit, TimeLimit) as error:
            return self._performance_on(stage, self._describe_error(error), error)
        except KeyboardInterrupt as interrupt:
            raise Interrupted(doing(interrupt, len(stage.steps)), self._performance_on(stage)) from None
        return self._performance_on(stage)

    def _performance_on(
        self, stage: Stage, failure: str | None = None, error: BaseException | None = None
    ) -> Performance:
        """Collect what has happened on the stage so far."""
        excused = unnoticed(stage.violations, stage.steps) if self._knows_only_todays_disks else set()
        return Performance(
            scenario=self,
            start=stage.start,
            trace=stage.trace,
            captions=stage.captions,
            violations=tuple(stage.violations),
            announced=frozenset(stage.announced | excused),
            header=header_for(self.cast, self.name, stage.picker),
            failure=failure,
            error=error,
            polls=stage.polls,
            folds=stage.folds,
            highlighted=stage.highlighted,
            topics=stage.topics,
            hidden_topics=stage.hidden_topics,
            thoughts=stage.thoughts,
        )

    def _describe_error(self, error: BaseException) -> str:
        """The error as a sentence, with the file and line of the scenario."""
        is_whole_sentence = isinstance(error, SPOKEN)  # these errors of ours need no class name before their text
        sentence = str(error) if is_whole_sentence else f"{type(error).__name__}: {error}"
        if self.path is not None and not isinstance(error, ScriptError):  # a ScriptError names its line already
            line = line_of(error, self.path)
            if line:
                sentence = f"{self.path}{line}: {sentence}"
        return explained(sentence, error)


def doing(interrupt: KeyboardInterrupt, steps_taken: int) -> str:
    """Say what was running when Ctrl-C came: the step, its choice, and the line in the user's file."""
    frames = list(traceback.walk_tb(interrupt.__traceback__))
    when = f"after {steps_taken} steps"
    for frame, _ in frames:
        if frame.f_code is World.step.__code__:
            when = f"at step {steps_taken + 1}, '{frame.f_locals['choice']}'"
            break
    where = ""
    for frame, line in frames[1:]:  # the last match counts, which is the user's innermost frame
        code = frame.f_code
        if is_users_file(code.co_filename):
            where = f", in {code.co_qualname} ({code.co_filename}, line {line})"
    return f"interrupted {when}{where}"


@dataclass(frozen=True)
class Performance:
    """The result of running a scenario: its steps, its narration, and the violated invariants."""

    scenario: Scenario
    start: World
    trace: WorldTrace
    captions: Mapping[int, list[str]]  # sentences, by the index of the step that they stand before
    violations: tuple[tuple[int, Violation], ...]  # each with the index of the step that led to it; -1 for the start
    announced: frozenset[str]  # the names of invariants that the script expects to be violated
    header: Header
    failure: str | None = None  # why the script could not be performed to its end
    error: BaseException | None = None
    polls: Mapping[int, Poll] = field(default_factory=dict)  # questions, by the number of steps before them
    folds: Mapping[int, Fold] = field(default_factory=dict)  # how steps become rounds, from that number of steps on
    highlighted: int | None = None  # the number of steps up to the picture that the author has chosen for print
    # The topics that the story introduces, by the number of steps up to the first picture that shows them.
    topics: Mapping[int, frozenset[str]] = field(default_factory=dict)
    hidden_topics: Mapping[int, frozenset[str]] = field(default_factory=dict)  # those that it puts away again
    thoughts: Mapping[int, Thought] = field(default_factory=dict)  # the author's, by the number of steps before them

    @property
    def sound_steps(self) -> Sequence[WorldStep]:
        """The first steps of the run, after each of which all invariants hold."""
        # A violation in the initial state has the index -1.
        first_violation = min((index for index, _ in self.violations), default=len(self.trace))
        return self.trace[: max(first_violation, 0)]

    @property
    def end(self) -> World:
        """The last world."""
        return self.trace[-1].world if self.trace else self.start

    @property
    def cast_with_requests(self) -> Cast:
        """The scenario's cast, which also lists each request that only the script submits, as often as it does."""
        cast = self.scenario.cast
        not_yet_submitted = list(cast.requests)
        unlisted = []
        for step in self.trace:
            if not isinstance(step.choice, Submit):
                continue
            request = (step.choice.to, step.choice.request)
            if request in not_yet_submitted:
                not_yet_submitted.remove(request)
            else:
                unlisted.append(request)
        return replace(cast, requests=(*cast.requests, *unlisted))

    @property
    def unexpected(self) -> tuple[tuple[int, Violation], ...]:
        """The violations that the script does not expect."""
        unexpected = []
        for index, violation in self.violations:
            is_announced = any(violation.invariant.is_called(name) for name in self.announced)
            if not is_announced:
                unexpected.append((index, violation))
        return tuple(unexpected)

    @property
    def succeeded(self) -> bool:
        """Whether the script ran to its end, and every invariant held that should."""
        return self.failure is None and not self.unexpected

    def text(self, folder: Path | None = None) -> str:
        """The trace as text, with narration and violated invariants. Raises BadInput if it could not be replayed.

        `folder`: where it will be saved; files in or beside it are then named without their path.
        """
        refuse_unrepeatable(self.scenario.cast)  # raises BadInput if a trace cannot name the cast's classes
        header = self.header if folder is None else portable(self.header, folder)
        notes = {index: list(sentences) for index, sentences in self.captions.items()}
        for index, violation in self.violations:
            notes.setdefault(index + 1, []).insert(0, str(violation))  # right after the step that led to it
        return self.trace.text(header, notes)


def scenario(
    title: str,
    cast: Cast,
    *,
    summary: str = "",
    seed: int = 1,
    conditions: Conditions = CALM,
    board: str = "",
    release: str = "",
    variant: str = "",
) -> Callable[[Script], Scenario]:
    """Make a function ``story(stage)`` a scenario. It is named after its file.

    `release` is the version of consensus-lab for which the story is written, such as "0.6.0". Its cast then keeps that
    version's default parameters, even if a later version changes them. `variant` says how the story's protocol is
    broken or simplified, and stands on every picture.
    """

    def decorate(script: Script) -> Scenario:
        story = Scenario(title, cast, script, summary, seed, conditions, board=board, variant=variant)
        return story.as_in(read_release(release)) if release else story

    return decorate


def load_scenario(name: str) -> Scenario:
    """A scenario by its name (``two-phase-commit/commits``) or its file. Raises BadInput with a sentence.

    ``FILE.py:NAME`` is one of several in a file.
    """
    file, wanted = split_reference(name)
    path = scenario_path(file)
    if path.suffix.lower() == ".trace":
        raise BadInput(f"{name} is a trace: 'consensus-lab replay' follows it, and 'consensus-lab play' shows it")
    is_shipped = path != Path(file)  # it was found by its name
    if path.suffix.lower() == ".py":
        scenario = _from_module(path, wanted)
    elif is_shipped:
        scenario = from_text(read_text(path), str(path), current_release())
    else:
        scenario = from_stored_text(read_text(path), str(path))  # a user's file may be from an earlier release
    return replace(scenario, name=f"{scenario.cast.protocol}/{scenario_name(path)}", path=path)


def scenarios_in(module: ModuleType) -> dict[str, Scenario]:
    """The scenarios in a Python file, by the names of their functions."""
    return {name: value for name, value in vars(module).items() if isinstance(value, Scenario)}


def _from_module(path: Path, wanted: str) -> Scenario:
    """The scenario of this name in a Python file, or else the file's only scenario. Raises BadInput."""
    module = load_module(path)
    scenarios = scenarios_in(module)
    if wanted in scenarios:
        return scenarios[wanted]
    names = list(scenarios)
    if len(names) == 1:
        return scenarios[names[0]]

    if names:
        advice = f"name one: {path}:{names[0]}"
    elif recipes := recipes_in(module):
        advice = f"to run a recipe of it: {path}:{recipes[0]}"
    else:
        advice = f"to check a class of it, name it: {path}:CLASS"
    raise BadInput(f"{path} must define one scenario with @scenario(title, cast), and defines {len(names)}; {advice}")


def from_text(text: str, where: str, release: str = "") -> Scenario:
    """The scenario that a text describes. Files that it names are looked for beside `where`. Raises BadInput.

    `release` is the one that the text was written for, if the caller knows that.
    """
    if version_in(text, "history") is not None:
        raise BadInput(f"{where} is a history: 'consensus-lab linearizable' judges it")
    script = read_script(text, where, release)
    return Scenario(
        title=script.title,
        cast=script.cast,
        script=script.perform,
        summary=script.summary,
        seed=script.seed,
        conditions=script.conditions,
        board=script.board,
        release=script.release,
        variant=script.variant,
        goals=script.goals,
    )


def from_stored_text(text: str, where: str) -> Scenario:
    """Like `from_text`, but for a user's file. If the file is too old to name its release, we guess the release."""
    return late_lock.with_guessed_release(from_text(text, where), text, where)
