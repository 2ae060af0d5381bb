"""The widget of the chapter on two-phase commit, in which the coordinator crashes."""

from dataclasses import replace

from consensus_lab.board.deck import deck_of
from consensus_lab.kernel import Cast
from consensus_lab.language.sentences import tr
from consensus_lab.protocols import two_phase_commit
from consensus_lab.protocols.two_phase_commit.cooperative import CooperativeParticipant
from consensus_lab.protocols.two_phase_commit.invariants import agreement
from consensus_lab.protocols.two_phase_commit.messages import Commit
from consensus_lab.protocols.two_phase_commit.participant import Participant
from consensus_lab.protocols.two_phase_commit.teaching.wrong_variants import (
    AbortsAlone,
    CommitsAlone,
)
from consensus_lab.scenarios.scenario import Performance, Scenario
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.site.sources import BuildFailed
from consensus_lab.site.widgets import Panel, Shown, widget

# The two ways in which the participants can lose their coordinator.
CRASH = "crash coordinator"
CUT = "partition coordinator | p1 p2"

RECEIVERS = ("p1", "p2", "coordinator") * 3
"""The node that receives its messages at each moment.

The order repeats three times, because the widget on three-phase commit uses it too.

In two-phase commit, p1 is asked to vote at moment 0 and p2 at moment 1. The coordinator
receives their votes at moment 2, and p1 hears the decision at moment 3.
"""


def after_losing(cast: Cast, moment: int, fault: str = CRASH) -> Shown:
    """Show the state ten seconds after the participants have lost their coordinator.

    `moment` is an index into `RECEIVERS`, which lists the nodes in the order in which
    they receive messages. The fault happens right after that node has received its
    messages. Messages that are in flight then never arrive.
    """

    def script(stage: Stage) -> None:
        stage.take("submit coordinator Begin")
        for node in RECEIVERS[: moment + 1]:
            _handle_messages(stage, "deliver", node)
            stage.take(f"sync {node}")
        stage.take(fault)
        _handle_messages(stage, "drop", *RECEIVERS)
        stage.run(seconds=10)

    # Play the script, and check only the invariant that all decisions agree.
    performance = Scenario("A widget", cast.claiming(agreement), script).perform()
    if performance.failure:
        raise BuildFailed(f"a widget's run failed: {performance.failure}")
    deck = deck_of(performance)  # the pictures of the run, one for each round
    # The picture shows only the final state, without the last messages and events.
    scene = deck.scene(deck.last)
    cards = tuple(card._replace(event="", is_bystander=False) for card in scene.cards)
    scene = replace(scene, cards=cards, arrows=(), bubble=None, timer="", alarm="")
    return Shown(scene, _describe_outcome(performance))


def _handle_messages(stage: Stage, verb: str, *receivers: str) -> None:
    """Deliver or drop, as `verb` says, all messages in flight to these nodes."""
    for envelope in stage.world.network.flight:
        if envelope.to in receivers:
            name = type(envelope.message).__name__
            stage.take(f"{verb} {envelope.sender} -> {envelope.to} {name}")


def _describe_outcome(performance: Performance) -> str:
    """Say whether the transaction has split, blocked, committed or aborted."""
    decisions = dict(performance.end.decisions)
    if performance.violations:
        return tr("Split: one node has committed, and another has aborted.")
    if "p1" not in decisions or "p2" not in decisions:
        return tr("Blocked: data stays locked until the coordinator is back.")
    if isinstance(decisions["p1"], Commit):
        return tr("p1 and p2 commit.")
    return tr("p1 and p2 abort.")


@widget("Ten seconds after the coordinator crashed")
def crash_in_two_phases(panel: Panel) -> Shown:
    """Show that every rule for a participant in doubt blocks or splits in some case.

    This is an interactive figure on the course site. `panel.slider` and `panel.buttons`
    each add a control, and return the key that the reader has selected.
    """
    moment_labels = {
        0: tr("asking p1"),
        1: tr("asking both"),
        2: tr("writing Commit"),
        3: tr("telling p1"),
        4: tr("telling both"),
    }
    rule_labels: dict[type[Participant] | None, str] = {
        None: tr("it waits"),  # the library's own participant
        AbortsAlone: tr("it aborts"),
        CommitsAlone: tr("it commits"),
        CooperativeParticipant: tr("it asks its peer"),
    }
    label = tr("The coordinator crashes after")
    moment = panel.slider("moment", label, moment_labels, start=3)
    participant = panel.buttons("rule", tr("If a participant is in doubt"), rule_labels)
    return after_losing(two_phase_commit.cast(participant=participant), moment)
