"""Judges the rules that a reader has edited in the browser.

The edit must pass a series of trials. A trial is one test: a scripted run, a batch of random runs, or a search of every
schedule within a bound. `check.trials.plans` lists them. Some of the searches together form the proof.

The verdict is red if a run violates an invariant. It blames the edit only if the original rules pass the same trial,
because many figures show a protocol that is wrong on purpose. The verdict is green only if all of this holds:

    1. No trial has found a violation.
    2. Every search of the proof came to its end, and was not tiny.
    3. Every changed line ran in one of these searches.
    4. Every story still ends as it does with the original rules.
    5. No step omits anything that the original rules do in it (see `StepsTaken`).

The last two conditions cover what no invariant states. In all other cases the verdict is neutral, and says what is
missing.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from contextlib import nullcontext
from typing import NamedTuple

from consensus_lab.board.style import role_of
from consensus_lab.check import Ruling, Verdict
from consensus_lab.check.fuzz.shortening import Player
from consensus_lab.check.shared_state import RAN
from consensus_lab.check.trials import (
    RAISES,
    EditTrial,
    ExhaustiveTrial,
    OnProgress,
    RandomTrial,
    ScriptedTrial,
    TrialOutcome,
    invariants_of,
    judging,
)
from consensus_lab.check.trials.plans import trials_for
from consensus_lab.check.verdict import STOPPED_BY_COPIES, TOO_MANY_COPIES
from consensus_lab.kernel import CLIENT, Cast, Effect, Force, Node, Note, Process, Send, Start
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.trace import describe
from consensus_lab.language.sentences import counted, tr, translated
from consensus_lab.narrator.steps import in_short
from consensus_lab.plugins.catalogue import settings_of
from consensus_lab.plugins.descriptor import nearest_descriptor
from consensus_lab.presentation.labels import readable
from consensus_lab.scenarios.scenario import Scenario
from consensus_lab.sim import Deliver, Pick, Submit, WorldStep
from consensus_lab.sim.coverage import Coverage, received_by, watching
from consensus_lab.site.browser.edited_rules import Edits, Line


def on_the_board(cast: Cast) -> Cast:
    """Return the cast for a run that the reader may continue by hand.

    Some invariants assume that the cast's own requests are the only ones. The reader may submit more, which would
    violate those invariants, so they are left out.
    """
    subject = nearest_descriptor(cast)
    counting = [subject.code(reference) for reference in subject.schedules.counting_requests]
    kept = [invariant for invariant in cast.invariants if invariant not in counting]
    return cast.claiming(*kept)


class EditCheck:
    """Tests the reader's edited rules after one press of the button "Check every schedule".

    Each test is a `EditTrial`: a scripted run, some random runs, or an exhaustive search. "The proof" is the set of
    searches that must all finish for a green verdict. Use this class only inside `Edits.in_force`.
    """

    def __init__(self, figure: Scenario, edits: Edits, on_progress: OnProgress) -> None:
        self.figure = figure
        self.edits = edits
        self.on_progress = on_progress
        self.passed: dict[EditTrial, TrialOutcome] = {}
        self.inherited_failures: list[tuple[EditTrial, TrialOutcome]] = []  # The original rules fail in these, too.
        self.lines_run: set[Line] = set()  # the changed lines that ran in any trial
        self.lines_searched: set[Line] = set()  # the changed lines that ran in a search of the proof
        self.steps_taken: dict[
            EditTrial, StepsTaken
        ] = {}  # recorded only if there is a proof, as a green verdict needs

    def finding(self) -> Finding:
        """Run the trials in order until one refutes the edit, and return the verdict."""
        with self.edits.suspended():
            planned = trials_for(self.figure, self.edits.methods)
            trials = list(dict.fromkeys(planned))  # Drop duplicates, and keep the order.
        if any(_is_part_of_proof(trial) for trial in trials):
            self.steps_taken = {trial: StepsTaken(trial.cast) for trial in trials}
        for number, trial in enumerate(trials, 1):
            self.on_progress({"trial": number, "trials": len(trials)})
            if _is_part_of_proof(trial) and self._proof_was_cut_short():
                continue
            outcome = self._outcome_of_edit(trial)
            if outcome.broken:  # The edit has violated an invariant, or a rule has raised an exception.
                return self._refutation(trial, outcome, tr("The original rules pass the same test."))
            self.passed[trial] = outcome
        return self._verdict_without_refutation()

    def _proof_verdicts(self) -> list[Verdict | None]:
        """Return the model checker's verdicts on the searches of the proof that have passed so far."""
        return [outcome.verdict for trial, outcome in self.passed.items() if _is_part_of_proof(trial)]

    def _proof_was_cut_short(self) -> bool:
        """Return whether a search of the proof has stopped at a limit, so that running the other ones is pointless."""
        return any(verdict and verdict.stopped for verdict in self._proof_verdicts())

    def _verdict_without_refutation(self) -> Finding:
        """Return the verdict when no trial has blamed the edit. It is green only if no reason for doubt remains."""
        if self.inherited_failures:
            trial, outcome = self.inherited_failures[0]
            return self._refutation(trial, outcome, not_to_blame())._replace(inherited=True)

        # Each script must still reach what its `expect` and `run until` lines ask for.
        for trial, outcome in self.passed.items():
            if outcome.unmet and self._is_successful_script(trial):
                sentence = "This run reaches '{goal}' with the original rules, but not with yours."
                return self._verdict_on_changed_ending(trial, outcome, tr(sentence, goal=outcome.unmet))

        if gap := self._gap_in_proof():
            return Finding(Ruling.UNDECIDED.value, tr("Not proved, and not refuted."), [gap, *self._what_was_tried()])

        # In each script, the nodes must still decide all that they decide with the original rules.
        for trial, outcome in self.passed.items():
            if not self._is_successful_script(trial):
                continue
            missing_decisions = _decisions(self.original_outcome(trial)) - _decisions(outcome)
            if missing_decisions:
                sentence = "This run has the decision '{decision}' with the original rules, but not with yours."
                return self._verdict_on_changed_ending(trial, outcome, tr(sentence, decision=min(missing_decisions)))

        # An edit that fixes a bug must behave differently from the original rules. So a difference in behavior counts
        # against the edit only if the original rules are correct.
        deviation = self._first_deviation()
        if deviation and not self._original_rules_are_wrong():
            headline = tr("Not proved: the invariants hold, but they do not cover everything that your change does.")
            return Finding(Ruling.UNDECIDED.value, headline, [deviation, *self._what_was_tried()])
        return Finding(Ruling.PROVED.value, translated("proved within this bound"), self._what_was_tried())

    def _first_deviation(self) -> str:
        """Describe the first step in which the reader's rules deviate from the original ones, or return ""."""
        for steps in self.steps_taken.values():
            if deviation := steps.deviation(self.edits):
                return deviation
        return ""

    def _original_rules_are_wrong(self) -> bool:
        """Return whether the original rules fail in a search of the proof, or in a random run without any fault."""
        for trial in self.passed:
            has_no_faults = isinstance(trial, RandomTrial) and not trial.faults
            if (_is_part_of_proof(trial) or has_no_faults) and self.original_outcome(trial).broken:
                return True
        return False

    def _outcome_of_edit(self, trial: EditTrial) -> TrialOutcome:
        """Run a trial with the reader's rules, and ignore the invariants that the original rules also violate.

        A run stops at its first violation, so an old bug could hide a new one. We therefore repeat the trial without
        the invariant that the old bug violates. `outcome.broken` is the name of the violated invariant, or "".
        """
        invariants = set(invariants_of(trial.cast))
        if not isinstance(trial, ScriptedTrial):
            # Skip the invariants that the original rules have already violated in a random run or a search. This trial
            # would only find the same bug again, or miss it by luck.
            for earlier_trial, earlier_outcome in self.inherited_failures:
                if not isinstance(earlier_trial, ScriptedTrial):
                    invariants.discard(earlier_outcome.broken)
        while True:
            outcome = self._run_and_record(trial, invariants)
            if not outcome.broken:
                return outcome
            original = self.original_outcome(trial, invariant=outcome.broken)
            if original.broken != outcome.broken:
                return outcome  # The original rules keep this invariant, so the edit is to blame.
            # Remember the failure only for the figure's own story and the planned casts. Other trials may use faults
            # that the protocol never claimed to tolerate.
            is_figures_story = trial.name == self.figure.name
            is_planned_cast = trial.name.startswith("cast ")
            if is_figures_story or is_planned_cast:
                self.inherited_failures.append((trial, outcome))
            if outcome.broken == RAISES:
                return TrialOutcome()  # The original rules raise too, and unlike an invariant, that cannot be skipped.
            invariants.remove(outcome.broken)

    def _run_and_record(self, trial: EditTrial, invariants: set[str]) -> TrialOutcome:
        """Run a trial with the reader's rules. Record the steps that it takes, and the changed lines that run."""
        RAN.clear()  # Each changed line of the reader's code adds itself to this set when it runs.
        with watching(self.steps_taken[trial]) if self.steps_taken else nullcontext():
            cast = self.edits.cast(judging(trial.cast, invariants))
            outcome = trial.outcome(cast, self.on_progress)
        self.lines_run |= RAN
        if _is_part_of_proof(trial):
            self.lines_searched |= RAN
        return outcome

    def _is_successful_script(self, trial: EditTrial) -> bool:
        """Return whether this trial plays a script, and the script succeeds with the original rules.

        Only such a script must end the same way after an edit. A script that demonstrates a bug should end differently
        once the reader has fixed the bug.
        """
        if not isinstance(trial, ScriptedTrial):
            return False
        original = self.original_outcome(trial)
        return not original.broken and not original.unmet  # It violates no invariant, and meets every expectation.

    def original_outcome(self, trial: EditTrial, invariant: str = "") -> TrialOutcome:
        """Return the trial's outcome under the original rules. If `invariant` is named, only that one is checked."""
        if invariant not in trial.original_outcomes:
            with self.edits.suspended():
                cast = judging(trial.cast, names=[invariant]) if invariant else trial.cast
                trial.original_outcomes[invariant] = trial.outcome(cast, self.on_progress)
        return trial.original_outcomes[invariant]

    def _refutation(self, trial: EditTrial, outcome: TrialOutcome, remark: str) -> Finding:
        """Return a red verdict, with the trial's run as a counterexample that the board can show."""
        cast = self.edits.cast(trial.cast)
        replayed = self._shortened_if_fair(trial, outcome, cast)
        steps: list[WorldStep] = []
        if replayed.steps:
            # Take the steps once more, with the cast in which the reader can continue the run by hand.
            moves = Player(on_the_board(cast)).exactly(_picks(replayed.steps))
            steps = [move.step for move in moves if move.step]

        nodes = cast_in_words(cast)
        if set(cast.addresses) == set(self.figure.cast.addresses):
            where = tr("Found with {cast}.", cast=nodes)
        else:
            where = tr(
                "The check also tries configurations other than the figure's, and found this with {cast}.", cast=nodes
            )
        return Finding(
            Ruling.FALSIFIED.value,
            replayed.headline,
            [where, remark],
            counterexample=(on_the_board(cast), steps) if steps else None,
            cast_name=trial.name,
            board=trial.scenario.board if isinstance(trial, ScriptedTrial) else "",
        )

    def _shortened_if_fair(self, trial: EditTrial, outcome: TrialOutcome, cast: Cast) -> TrialOutcome:
        """Replay a failed run, and shorten it unless the shorter run would blame the edit unfairly.

        Shortening leaves out deliveries, which amounts to losing messages. So a run is not shortened if the protocol
        tolerates only certain faults (`cast.withstands`), or if the original rules fail in the shorter run, too.
        """
        replayed = outcome.replayed(cast, shortened=cast.withstands is None)
        with self.edits.suspended():
            # Take the same steps with the original rules, and check only the invariant that the edit has violated.
            player = Player(judging(trial.cast, [outcome.broken]))
            end_with_original_rules = player.world_after(player.exactly(_picks(replayed.steps)))
        # An inherited failure is one of the original rules anyway, so the edit is not blamed for it.
        if end_with_original_rules.violations() and (trial, outcome) not in self.inherited_failures:
            return outcome.replayed(cast, shortened=False)
        return replayed

    def _verdict_on_changed_ending(self, trial: EditTrial, outcome: TrialOutcome, remark: str) -> Finding:
        """Return a neutral verdict that shows a script which ends differently with the reader's rules."""
        headline = tr("Not proved: your change gives this run a different outcome.")
        finding = self._refutation(trial, outcome._replace(headline=headline), remark)
        return finding._replace(ruling=Ruling.UNDECIDED.value, details=[*finding.details, *self._what_was_tried()])

    def _gap_in_proof(self) -> str:
        """Return a sentence on why the searches do not prove the edit, or "" if they do.

        They prove it if each search has finished, none was tiny, and each changed line ran in one of them.
        """
        verdicts = self._proof_verdicts()
        if never_run := self.edits.lines - self.lines_run:
            lines = _lines_in_words(never_run)
            return tr("Part of your change never ran, so nothing is known about it: {lines}.", lines=lines)
        for verdict in verdicts:
            if verdict and verdict.unseen_change:
                return translated(verdict.unseen_change)
        if not verdicts or not all(verdict and verdict.proved for verdict in verdicts):
            return tr("With the faults that matter, there are too many schedules to search them all in a browser.")
        if never_searched := self.edits.lines - self.lines_searched:
            lines = _lines_in_words(never_searched)
            return tr("Part of your change ran only in single runs, and never in a full search: {lines}.", lines=lines)
        if any(verdict and verdict.progress.distinct < FEWEST_STATES for verdict in verdicts):
            return tr("So little can happen here that the search says nothing about the protocol.")
        return ""

    def _what_was_tried(self) -> list[str]:
        """Return sentences that list all that was tried without finding a mistake."""
        finished_searches = []
        for trial, outcome in self.passed.items():
            if _is_part_of_proof(trial) and outcome.verdict and outcome.verdict.proved:
                finished_searches.append(search_in_words(trial.cast, outcome.verdict))
        scripts = [trial for trial in self.passed if isinstance(trial, ScriptedTrial)]
        random_runs = sum(outcome.runs for outcome in self.passed.values())
        last_trial = list(self.passed)[-1]
        invariant_names = [invariant.name for invariant in last_trial.cast.invariants]
        return [
            *finished_searches,
            tr(
                "Single runs: {known} known schedules, and {runs} random runs, most with faults.",
                known=len(scripts),
                runs=f"{random_runs:,}",
            ),
            tr("Judged: {claims}.", claims=tr(", ").join(invariant_names)),
            tr("Progress was judged only at the end of the random runs."),
        ]


def not_to_blame() -> str:
    """Return the sentence which tells the reader that a violation is not caused by the edit."""
    return tr("The original rules also break this invariant, so your change neither caused nor fixed the violation.")


def _picks(steps: Sequence[WorldStep]) -> list[Pick]:
    """Return the choices and times with which these steps can be taken again."""
    return [Pick(step.choice, step.now) for step in steps]


def _decisions(outcome: TrialOutcome) -> set[str]:
    """Return what the nodes have decided or answered to their clients by the end of the run, as ``node: value``."""
    if not outcome.steps:
        return set()
    last_world = outcome.steps[-1].world
    decisions = {f"{node}: {message_text(value)}" for node, value in last_world.decisions}
    answers = {f"{answer.sender}: {message_text(answer.message)}" for answer in last_world.answers}
    return decisions | answers


def _is_part_of_proof(trial: EditTrial) -> bool:
    """Return whether this trial is one of the exhaustive searches that must finish before the edit is proved."""
    return isinstance(trial, ExhaustiveTrial) and trial.proves


def _lines_in_words(lines: Iterable[Line]) -> str:
    """Name the first three of these lines."""
    names = [tr("line {line} of {rule}", line=line, rule=rule) for rule, line in sorted(lines)[:3]]
    return tr(", ").join(names)


# -- deviations --------------------------------------------------------------------------------------------------------
# This part finds a step in which a reader's rules deviate from the original ones, by repeating each step with both.
#
# Invariants alone miss some mistakes. For example, a rule that forgets to reply violates none, because a timeout or a
# retry makes up for it. So we also compare behavior. The reader's rules may send more messages and force more records
# to disk than the original ones. Any other difference may be a mistake, so the verdict is then neither green nor red.

Journal = tuple[object, ...]
"""The records on a node's disk."""
Reaction = list[Effect | tuple[str, object]]
"""What a node does with one message: its effects in order, and then a pair (name, value) for each of its fields."""


class StepsTaken(Coverage):
    """Records each message that a node handles during one trial, so that the step can be repeated with other rules."""

    def __init__(self, cast: Cast) -> None:
        super().__init__()
        self.cast = cast
        # An event is (node, state before, sender, message). The state is the node's process, or its journal if the
        # node is starting or recovering. These are plain tuples for speed, because every step of a trial adds one.
        self.events: list[tuple[str, Process | Journal, str, object]] = [
            (node, (), node, Start()) for node in cast.addresses
        ]

    def note(self, before: Process | None, step: WorldStep) -> None:
        """Record the message that a node handles in this step, if any. `before` is its process before the step."""
        node = step.choice.actor
        if not node:
            return
        message = received_by(step.choice)
        if message is None:
            return
        if isinstance(step.choice, Submit):
            sender = CLIENT
        elif isinstance(step.choice, Deliver):
            sender = step.choice.sender
        else:
            sender = node  # A timer or a restart has no sender, so the node counts as its own sender.
        # `before` is the node's process before the step. It is None if the node was down, and had only its journal.
        state_before = before or step.world.journal(node)
        self.events.append((node, state_before, sender, message))

    def deviation(self, edits: Edits) -> str:
        """Describe the first recorded event to which the reader's rules react differently, or return ""."""
        with edits.suspended():
            original_reactions = list(self._reactions(self.cast))
        edited_reactions = self._reactions(edits.cast(self.cast))
        for event, original, edited in zip(self.events, original_reactions, edited_reactions, strict=True):
            what = _difference(original, edited)
            if what:
                node, _, _, message = event
                return tr("In some run {node} gets {message}: {what}.", node=node, message=readable(message), what=what)
        return ""

    def _reactions(self, cast: Cast) -> Iterator[Reaction]:
        """Let a fresh node handle each recorded message again, and yield what it does.

        The node runs whichever rules are installed at the moment: the reader's or the original ones.
        """
        for address, state_before, sender, message in self.events:
            if isinstance(state_before, Process):
                node = Node(address, state_before.clone())
                journal: Journal = ()
            else:
                node = Node(address, cast.fresh(address))
                journal = state_before
            # The recorded process may be of a class that was made for the reader's @upon. Use this cast's class.
            node.process.__class__ = type(cast.processes[address])
            try:
                node.recover(journal)
                all_effects, _ = node.handle(sender, message)  # including those that must wait for the disk
                effects = [effect for effect in all_effects if not isinstance(effect, Note)]
                yield [*effects, *vars(node.process).items()]
            except (Exception, TimeLimit) as error:
                # The original rules may not understand a record or a state that the reader's rules have made.
                yield [("exception", type(error).__name__)]


def _difference(original: Reaction, edited: Reaction) -> str:
    """Describe how the edited rules' reaction deviates from the original one, or return "" if it does not."""
    for item in original:
        if edited.count(item) < original.count(item):
            return tr("the original rules then lead to '{result}', and yours do not", result=_item_in_words(item))

    # Extra messages, forced writes and fields are allowed. Any other extra effect is a deviation.
    added = [item for item in edited if edited.count(item) > original.count(item)]
    forbidden = [item for item in added if not isinstance(item, Send | Force | tuple)]  # A tuple is a field.
    if forbidden:
        result = _item_in_words(forbidden[-1])
        return tr("your rules then lead to '{result}', and the original rules do not", result=result)

    if not _is_subsequence(original, edited):
        return tr("your rules then act in a different order than the original rules")
    return ""


def _item_in_words(item: Effect | tuple[str, object]) -> str:
    """Describe one item of a `Reaction`, which is either an effect or a pair (field name, value)."""
    if isinstance(item, tuple):
        return f"{item[0]} = {readable(item[1])}"
    return in_short(describe(item), item)


def _is_subsequence(short: Reaction, long: Reaction) -> bool:
    """Return whether `long` has all items of `short` in the same order, perhaps with other items between them."""
    remaining = iter(long)
    # `in` consumes the iterator up to the match, so the search for each item begins after the previous match.
    return all(item in remaining for item in short)


# -- the verdict in words ----------------------------------------------------------------------------------------------
# The verdict of "Check every schedule", and the plain words for what was searched.

FEWEST_STATES = 100
"""A search of fewer states has had hardly a choice to make, so it is never called a proof."""


class Finding(NamedTuple):
    """The verdict that the page shows after a check."""

    ruling: str  # the value of a `Ruling`, which says whether the claims were proved, refuted or neither
    headline: str
    details: Sequence[str] = ()  # sentences on what the verdict rests on
    states: int = 0  # how many distinct states were searched
    counterexample: tuple[Cast, Sequence[WorldStep]] | None = None
    prefix_length: int = 0  # how many steps of the counterexample were taken before the search began
    cast_name: str = ""  # for `schedules.cast_named`; empty for the cast of the run that the reader is looking at
    board: str = ""  # the board on which to draw the counterexample
    inherited: bool = False  # whether the original rules violate the same invariant


def cast_in_words(cast: Cast) -> str:
    """Describe a cast like this: ``2 proposers, 3 acceptors, 1 learner (requests: p1 Propose red)``."""
    wording = nearest_descriptor(cast).schedules
    nodes_per_role = Counter(role_of(process).lower() for process in cast.processes.values())
    parts = []
    for role, count in nodes_per_role.items():
        parts.append(_counted_role(count, "server" if role in wording.server_roles else role))
    for node in cast.parameters.get("unwilling", ()):
        parts.append(tr("{node} votes no", node=node))
    for word in ("level", "variant"):
        if word in cast.parameters:
            parts.append(f"{word}={cast.parameters[word]}")
    nodes = tr(", ").join(parts)

    requests = [f"{receiver} {message_text(request)}" for receiver, request in cast.requests]
    if wording.workload:  # It names a parameter of the cast, whose value says more than a list of the requests.
        requests = [str(settings_of(cast)[wording.workload])]
    if not requests or len(requests) > 3:
        return nodes
    return tr("{nodes} (requests: {requests})", nodes=nodes, requests=tr(", ").join(requests))


def _counted_role(count: int, role: str) -> str:
    """Return a text such as "3 acceptors". Each role is a literal here, so that the translation tools can find it."""
    texts = {
        "proposer": counted(count, "proposer"),
        "acceptor": counted(count, "acceptor"),
        "learner": counted(count, "learner"),
        "coordinator": counted(count, "coordinator"),
        "participant": counted(count, "participant"),
        "transaction": counted(count, "transaction"),
        "store": counted(count, "store"),
        "client": counted(count, "client"),
        "caller": counted(count, "client"),
        "server": counted(count, "server"),
        "peer": counted(count, "server"),
    }
    return texts.get(role, counted(count, "node"))


def without_options(reason: str) -> str:
    """Translate one of the checker's reasons, without its advice on an option that only the command line has."""
    if reason == TOO_MANY_COPIES:
        return tr("any step that sends a message while too many equal ones are in flight")
    if reason == STOPPED_BY_COPIES:
        return tr("no step was taken, because each would put too many equal messages in flight")
    return translated(reason)


def search_in_words(cast: Cast, verdict: Verdict) -> str:
    """Describe one finished search: who took part, what could go wrong, and how many states it had."""
    # `bounded_by` is English text whose clauses are separated by semicolons. The first two clauses are lists of counts,
    # such as "1 crash". Translations exist for single counts and for the other clauses, so we split the text.
    faults, timers, *other_clauses = verdict.bounded_by.split("; ")
    counts = [translated(count) for count in f"{faults}, {timers}".split(", ")]
    clauses = [tr(", ").join(counts), *map(translated, other_clauses)]
    for omission in verdict.untried:
        clauses.append(tr("not tried: {omission}", omission=without_options(omission)))
    return tr(
        "Every schedule of {cast}: {count} states. Bound: {bound}.",
        cast=cast_in_words(cast),
        count=f"{verdict.progress.distinct:,}",
        bound=tr("; ").join(clauses),
    )
