"""A story or a free board that continues as the reader chooses, by rounds on the board or by single steps.

The answers have the formats in which the site's build writes a figure. So the page shows them with the same player, and
knows nothing of protocols.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import Any, NamedTuple

from consensus_lab import __version__
from consensus_lab.board.branches import leave_story, next_pick, next_round, why_nothing
from consensus_lab.board.deck import Deck, Telling, telling_of
from consensus_lab.board.slide import Frame
from consensus_lab.board.svg.export import export_round
from consensus_lab.kernel import Violation
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.python_errors import explained
from consensus_lab.kernel.trace import MICROSECOND
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.comments import with_translated_comments
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.steps import sentence
from consensus_lab.presentation.labels import key_values
from consensus_lab.scenarios.catalogue import protocol, recast
from consensus_lab.scenarios.descriptor import descriptor_of
from consensus_lab.scenarios.free.boards import anew, variants
from consensus_lab.scenarios.free.experiments import Experiment, carry_out, experiments, submitted, typed
from consensus_lab.scenarios.free.typed import picker_after, requests_for
from consensus_lab.scenarios.released_stories import released_board, released_board_names, released_scenario
from consensus_lab.scenarios.saved_scenario import scenario_text
from consensus_lab.scenarios.scenario import Performance, Scenario
from consensus_lab.scenarios.script_runner import switched_on
from consensus_lab.scenarios.spacetime import export
from consensus_lab.scenarios.targets import free_run
from consensus_lab.sim import Impossible, RuleFailed, Submit, World, WorldStep, WorldTrace
from consensus_lab.sim.reading import BadChoice, read_choice
from consensus_lab.site.browser.editable_rules import Editable, editable_rules, listed
from consensus_lab.site.browser.edited_rules import Edits, failure_text, line_in_rule
from consensus_lab.site.browser.offers import experiments_in, offers_in, settings_for
from consensus_lab.site.browser.schedules import cast_named, search, usual_bound

MOST_STEPS = 20_000
"""Of one run. Each keeps its world, and a link takes them all again. player/links.js has the same limit."""
ROUNDS, STEPS = 24, 100
"""An answer has up to so many rounds and steps on each side of the place in sight."""
RECENT = 5
"""A new round is laid out with so many before it."""


def as_written(name: str, release: str = __version__) -> tuple[Performance, dict[str, Editable]]:
    """A story or a free board of a release, and those of today's rules that may be edited in it.

    Raises BadInput for an unknown name.
    """
    return _as_written(name, release)  # its cache would tell a call with the default release from one that names it


@cache
def _as_written(name: str, release: str) -> tuple[Performance, dict[str, Editable]]:
    if name in released_board_names(release):
        board = released_board(name, release)
        can_be_tried = descriptor_of(board.cast).edits.events
        return board.perform(), editable_rules(free_run(name, board.cast).perform()) if can_be_tried else {}
    performance = released_scenario(name, release).perform()
    return performance, editable_rules(performance)


class LiveStory:
    """One story of the catalogue, with the rules that the reader has edited. Use it while `edits` are in force."""

    def __init__(self, name: str, edits: Mapping[str, str] | None = None, release: str = __version__) -> None:
        """`release` is that of the story. Raises BadInput for an unknown one, and BadRule for an unreadable rule."""
        self.story, self._rules = as_written(name, release)
        self.words = self.story.scenario.words
        self.edits = Edits(self._rules, edits or {})
        self.runs: list[Run] = []

    def about(self, taught: Sequence[Sequence[str]]) -> Json:
        """What the panels offer: the rules to edit, the faults that a search may add, and the ways to start anew."""
        settings = settings_for(self.story.scenario.cast)
        return {"rules": listed(self._rules, taught), "kinds": usual_bound(self.story), "settings": settings}

    def source(self, rule: str) -> str:
        return with_translated_comments(self._rules[rule].source)

    def follow(self, saved: Json, tell: Callable[[Json], None]) -> Json:
        """Make a saved run again, or the story's, as far as that is possible, and give the reason if a step is not.

        With other rules than the story's, `differs` is the first place at which they have had another effect.
        """
        origin, taken, own = Origin(**saved.get("origin", {})), saved.get("taken"), self.story.trace
        taken = list(map(written, own)) if taken is None else taken
        _refuse_longer(len(taken))
        scenario = origin.scenario(self.story)
        start, steps, stopped = self._repeat(scenario, taken, tell)
        pairs = [] if origin.trial or origin.fresh else list(zip(steps, own, strict=False))
        same = next((index for index, pair in enumerate(pairs) if not _alike(*pair)), len(pairs))
        left = max(0, min(saved.get("left", len(steps)), len(steps)))
        run = Run(origin, start, self._telling(origin, scenario), min(same, left), left)
        run.extend(steps, [each and written(step) for each, step in zip(taken, steps, strict=False)])
        differs = None
        if self.edits and not origin.changes and same < len(pairs) and steps[same].choice == own[same].choice:
            differs = {"step": same + 1, "round": run.deck.round_of(same + 1)}
        return self._shown(run, differs or {"step": len(steps)}) | {"stopped": stopped, "differs": differs}

    def _telling(self, origin: Origin, scenario: Scenario) -> Telling:
        """The narration is about the story's own rules and cast. With others it is left out."""
        if not self.edits and not any(origin):
            return telling_of(self.story)
        picker = scenario.picker() if origin.trial or origin.fresh else picker_after(self.story)
        return Telling(scenario.title, board=scenario.board, picker=picker)

    def _repeat(
        self, scenario: Scenario, taken: Sequence[Taken], tell: Callable[[Json], None] = lambda progress: None
    ) -> tuple[World, list[WorldStep], Json | None]:
        start = world = switched_on(self.edits.cast(scenario.cast))
        steps, picker = list[WorldStep](), scenario.picker()
        for each in taken:
            text, seconds = each or ("", None)
            at = None if seconds is None else round(seconds * MICROSECOND)
            try:
                pick = (read_choice(text, world, self.words, by_name=True), at) if each else next_pick(world, picker)
                if pick is None:
                    raise BadChoice(why_nothing(world))
                steps.append(world.step(*pick))
            except (Impossible, BadChoice, RuleFailed) as error:
                why = explained(failure_text(error.reason if isinstance(error, Impossible) else str(error)), error)
                return start, steps, {"choice": text or "…", "why": why, "line": line_in_rule(error)}
            world = steps[-1].world
            if len(steps) % 500 == 0:
                tell({"done": len(steps), "count": len(taken)})
        return start, steps, None

    def take(self, number: int, place: Place, text: str | None) -> Json:
        """Take one choice at this place of a run. Without a text, take the round or the step that happens by itself.

        If nothing does, the answer has only the reason, as `nothing`.
        """
        run = self.runs[number].up_to(place)
        world = run.after(run.steps)
        if text is not None:
            choice = read_choice(text, world, self.words)
            if isinstance(choice, Submit):
                return self._tried(run, submitted(choice, world), place)
            steps = [world.step(*pick) for pick in leave_story(world)]
            steps.append((steps[-1].world if steps else world).step(choice))
        elif "round" in place:
            steps = next_round(run.deck)
        else:
            steps = [world.step(*pick)] if (pick := next_pick(world, run.deck.picker)) else []
        return self._grown(run, steps, place) if steps else {"nothing": why_nothing(world)}

    def experiment(self, number: int, place: Place, text: str, node: str | None) -> Json:
        """Carry out the experiment of this name. With a node, `text` is a line that was typed for it."""
        run = self.runs[number].up_to(place)
        if node is not None:
            return self._tried(run, typed(text, node, run.start, run.steps), place)
        return self._tried(run, {each.name: each for each in experiments(run.start, run.steps)}[text], place)

    def _tried(self, run: Run, wanted: Experiment, place: Place) -> Json:
        """An experiment at the end of a run. One that needs another cast makes a new run."""
        leaving = [str(pick.choice) for pick in leave_story(run.after(run.steps))]
        start, kept, new = carry_out(wanted._replace(choices=(*leaving, *wanted.choices)), run.start, run.steps)
        steps, before = [*kept, *new], len(kept)
        if wanted.parameters:
            origin = run.origin._replace(changes={**run.origin.changes, **dict(wanted.parameters)})
            scenario = origin.scenario(self.story)
            if self.edits.marks:  # the new cast has the protocol's own classes
                start, steps, _ = self._repeat(scenario, list(map(written, steps)))
            run = Run(origin, start, self._telling(origin, scenario), 0, min(before, run.left)).extend(steps[:before])
        back = [wanted.refusal, tr("So this branch begins before that.")] if wanted.refusal else []
        return self._grown(run, steps[before:], place) | {"note": " ".join([*back, wanted.note]).strip()}

    def _grown(self, run: Run, steps: Sequence[WorldStep], place: Place) -> Json:
        since, at = len(run.steps) * (run in self.runs), run.deck.last + bool(steps)
        _refuse_longer(len(run.steps) + len(steps))
        run.extend(steps)
        then = {"round": at} if "round" in place else {"step": len(run.steps)}
        shown = self._shown(run, then, since, RECENT)
        return shown | {"offers": self.offers(shown["run"], then), "idle": run.deck.rounds[at].opener == "idle"}

    def offers(self, number: int, place: Place) -> Json:
        """What the reader can do at this place of a run."""
        run = self.runs[number]
        way = run.way_to(place)
        world, scripted = run.after(way), () if run.origin.fresh or run.origin.trial else self.story.trace
        return offers_in(world, requests_for(world, scripted, way, self.words)) | experiments_in(run.start, way)

    def view(self, number: int, place: Place) -> Json:
        """What the page needs to show another place of a run."""
        return self._shown(self.runs[number], place, len(self.runs[number].steps), 2 * RECENT)

    def text(self, number: int, place: Place) -> str:
        """The run up to this place as a scenario file."""
        if self.edits:
            raise BadInput(tr("A scenario file cannot hold your rules. Copy a link, which can."))
        run = self.runs[number].up_to(place)
        told = run.telling
        return scenario_text(told.title, run.start, run.steps, told.captions, folds=told.folds, board=told.board)

    def search(self, number: int, place: Place, bound: Mapping[str, Any], tell: Callable[[Json], None]) -> Json:
        """Search every schedule within a bound from this place on. A counterexample is one more run."""
        run = self.runs[number]
        way, story, origin = run.way_to(place), self.story, run.origin
        if self.edits and not way:  # a rule is judged by its figure, whatever run is in sight
            origin = Origin()
        elif origin.trial or origin.fresh or origin.changes or not story.trace:
            story = replace(story, scenario=origin.scenario(story), trace=WorldTrace(run.steps), violations=())
        found = search(story, run.start, way, bound, tell, self.edits)
        answer: Json = {"ruling": found.ruling, "headline": found.headline, "details": found.details}
        if found.counterexample is None:
            return answer
        cast, steps = found.counterexample
        origin = Origin(found.cast_name, found.board) if found.cast_name else origin
        origin = origin._replace(claims=[claim.name for claim in cast.invariants])
        scenario = origin.scenario(self.story)
        start, again, _ = self._repeat(scenario, list(map(written, steps)))
        telling = self._telling(origin, scenario)._replace(captions={len(again): [found.headline]})
        broken = Run(origin, start, telling, len(again), len(again))
        broken.extend(again[: found.given]).extend(again[found.given :])
        return answer | self._shown(broken, {"step": found.given})

    def _shown(self, run: Run, place: Place, since: int = 0, reach: int = ROUNDS) -> Json:
        """The run around a place. The page has the first `since` choices already, and the board needs no frames."""
        if run not in self.runs:
            self.runs.append(run)
        deck, count = run.deck, len(run.steps)
        at = min(place["round"], deck.last) if "round" in place else deck.round_of(place["step"])
        step, around = (deck.cursor_of(at), 0) if "round" in place else (min(place["step"], count), STEPS)
        return {
            "run": self.runs.index(run),
            "title": translated(run.telling.title),
            "saved": run.saved(since),
            "since": since,
            "place": {"round": at, "step": step},
            "deck": run.pictures(max(0, at - reach), min(at + reach, deck.last)),
            "data": run.frames(self.story, max(0, step - around), min(step + around, count)),
        }


def _refuse_longer(steps: int) -> None:
    if steps > MOST_STEPS:
        raise BadInput(tr("A run in the browser has at most {most} steps. Go back, or start anew.", most=MOST_STEPS))


def _alike(one: WorldStep, other: WorldStep) -> bool:
    """Whether two steps are the same choice, with the same effects, and leave their node with the same key fields."""
    states = [step.world.processes.get(step.choice.actor or "") for step in (one, other)]
    facts = [key_values(state) if state else {} for state in states]
    return one.choice == other.choice and one.outcome == other.outcome and facts[0] == facts[1]


# -- runs --------------------------------------------------------------------------------------------------------------
# One run of a figure that was taken over: its steps, its rounds, and the narration that is still true of it.
#
# A run may grow to thousands of steps. So the page gets only the pictures and the steps around the place in sight, and
# asks for others when the reader goes there.

Json = dict[str, Any]
Place = Mapping[str, int]
"""What the reader sees: ``{"round": 3}`` on the board, or ``{"step": 12}`` in the diagram of steps."""
Taken = tuple[str, float | None] | None
"""A choice as text, and the time at which it was taken (s), if that is known.

None is the step that happens by itself. Only heartbeats and repeats are written so: they would fill most of a link.
"""


class Run:
    """It only grows at its end. Any other choice makes a new run, so the reader loses none."""

    def __init__(self, origin: Origin, start: World, telling: Telling, narrated: int, left: int) -> None:
        """The first `narrated` steps are the story's own. After `left` steps the run is a branch."""
        self.origin, self.start, self.narrated, self.left = origin, start, narrated, left
        highlighted = telling.highlighted if (telling.highlighted or 0) <= narrated else None
        self.telling = telling.up_to(narrated, left)._replace(highlighted=highlighted)
        self.deck = Deck(start, [], self.telling)
        self.steps = self.deck.steps
        self.taken: list[Taken] = []

    def extend(self, steps: Sequence[WorldStep], taken: Sequence[Taken] = ()) -> Run:
        """`taken`: how the first of these steps are written, where that is known already."""
        first = self.deck.last + 1
        self.deck.extend(steps)
        self.taken += taken
        routine = {number for one in self.deck.rounds[first:] for number in one.routine if number}
        if self.deck.picker.unasked:  # the picker that repeats a link would submit these
            routine = set()
        for number, step in enumerate(self.steps[len(self.taken) :], len(self.taken)):
            pick = number in routine and next_pick(self.steps[number - 1].world, self.deck.picker)
            self.taken.append(None if pick == (step.choice, step.now) else written(step))
        return self

    def ends_at(self, place: Place) -> bool:
        return place["round"] >= self.deck.last if "round" in place else place["step"] >= len(self.steps)

    def way_to(self, place: Place) -> list[WorldStep]:
        """The steps that lead to what is shown. Rounds sort the steps, so these need not be the first of the run."""
        if self.ends_at(place):
            return list(self.steps)
        kept, picks = self.deck.path_to(place["round"]) if "round" in place else (place["step"], [])
        way = self.steps[:kept]
        for pick in picks:
            way.append(self.after(way).step(*pick))
        return way

    def after(self, way: Sequence[WorldStep]) -> World:
        """The world at the end of these steps."""
        return way[-1].world if way else self.start

    def up_to(self, place: Place) -> Run:
        """The run that ends at this place: this one, or a branch with the narration of the steps that they share."""
        if self.ends_at(place):
            return self
        way = self.way_to(place)
        shared = next((index for index, step in enumerate(way) if step is not self.steps[index]), len(way))
        other = Run(self.origin, self.start, self.telling, min(shared, self.narrated), min(len(way), self.left))
        return other.extend(way, self.taken[:shared])

    def saved(self, since: int = 0) -> Json:
        """All that makes this run again: for a link, for other rules, and for a Python that was started again."""
        origin = {name: value for name, value in self.origin._asdict().items() if value}
        return {"origin": origin, "left": self.left, "taken": self.taken[since:]}

    def pictures(self, first: int, last: int) -> Json:
        """These rounds in one layout. Nobody is asked here, but a question still ends its round, as in the figure."""
        deck = self.deck
        slides = [deck.slide(at) for at in range(first, last + 1)]
        frame = Frame(tuple(slide.scene for slide in slides))
        rounds = [
            export_round(slide._replace(frame=frame, question=None), deck.cursor_of(slide.at)) for slide in slides
        ]
        return {"first": first, "rounds": rounds, "last": deck.last}

    def frames(self, story: Performance, first: int, last: int) -> Json:
        """The steps between two positions, in the format of the site's figures.

        One without narration gets a sentence of what it does.
        """
        steps, start = self.steps[first:last], self.steps[first - 1].world if first else self.start
        fallen: dict[str, tuple[int, Violation]] = {}  # the first violation of each invariant
        for index, step in enumerate(steps):
            for violation in step.world.violations():
                fallen.setdefault(violation.invariant.name, (index, violation))
        captions = {at - first: lines for at, lines in self.telling.captions.items()}
        told = self.narrated if any(captions.values()) and not self.origin.claims else 0
        captions |= {at - first: [sentence(self.steps[at])] for at in range(max(first, told), last)}
        part = replace(story, start=start, trace=WorldTrace(steps), captions=captions, polls={})
        return export(replace(part, violations=tuple(fallen.values()))) | {
            "first": first,
            "total": len(self.steps),
            "round_of": [self.deck.round_of(cursor) for cursor in range(first, last + 1)],
            "decided": [{"node": each.node, "value": render(each.value)} for each in start.decisions if steps],
        }


def written(step: WorldStep) -> Taken:
    return str(step.choice), step.now / MICROSECOND


# -- origins -----------------------------------------------------------------------------------------------------------
# How the cast of a run comes from that of its figure. A link says this, so none of it is trusted.

OF_EXPERIMENTS = re.compile(r"(proposers|clients|late)=[0-9]|requests=none|unwilling=[\w+]{0,40}")
"""All that an experiment sets. Other parameters could name a class, or ask for a million nodes."""


class Origin(NamedTuple):
    trial: str = ""  # the cast in which a search has found a counterexample
    board: str = ""  # the board for that cast
    claims: Sequence[str] = ()  # what the search has judged, which may be more than the cast promises
    fresh: bool = False  # started anew, with these nodes and variants
    nodes: int | None = None
    variants: Sequence[str] = ()
    changes: Mapping[str, str] = {}  # by experiments since then

    def scenario(self, story: Performance) -> Scenario:
        """The story's scenario with the cast of this run. Raises BadInput."""
        made = story.scenario
        known = {*variants(anew(made.cast).cast), *descriptor_of(made.cast).cast.split(", ")}
        unknown = [each for each in self.variants if each not in known]
        unknown += [each for each in map("=".join, self.changes.items()) if not OF_EXPERIMENTS.fullmatch(each)]
        if unknown:
            raise BadInput(tr("This board has no setting {setting}.", setting=unknown[0][:40]))
        if self.trial:
            made = Scenario(tr("A run with your rules"), cast_named(story, self.trial), made.script, board=self.board)
        elif self.fresh:
            made = anew(made.cast, self.nodes, [each.partition("=")[::2] for each in self.variants])
        cast = recast(made.cast, self.changes).claiming(*made.cast.invariants) if self.changes else made.cast
        if self.claims:
            listed = (*getattr(protocol(cast.protocol), "INVARIANTS", ()), *cast.invariants)
            claims = {name: each for each in listed for name in (each.formerly, each.name) if name}
            cast = cast.claiming(*(claims[name] for name in self.claims if name in claims))
        return replace(made, cast=cast)
