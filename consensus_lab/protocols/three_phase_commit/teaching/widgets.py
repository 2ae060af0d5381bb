"""The widget of the chapter on three-phase commit: a crash or a partition."""

from consensus_lab.language.sentences import tr
from consensus_lab.protocols import three_phase_commit
from consensus_lab.protocols.two_phase_commit.teaching.widgets import (
    CRASH,
    CUT,
    after_losing,
)
from consensus_lab.site.widgets import Panel, Shown, widget


@widget("Ten seconds after the coordinator fell silent", telling=(2, 1, 0))
def crash_or_partition(panel: Panel) -> Shown:
    """Show that the termination protocol survives a crash, but not a partition.

    This is an interactive figure on the course site. `panel.slider` and `panel.buttons`
    each add a control, and return the key that the reader has selected.
    """
    moment_labels = {
        0: tr("asking p1"),
        1: tr("asking both"),
        2: tr("writing PreCommit"),
        3: tr("PreCommit to p1"),
        4: tr("PreCommit to both"),
        5: tr("writing Commit"),
        6: tr("Commit to p1"),
    }
    fault_labels = {CRASH: tr("it has crashed"), CUT: tr("it is cut off")}
    variant_labels = {"termination": tr("elect a backup"), "skeen": tr("decide alone")}

    label = tr("The coordinator falls silent after")
    moment = panel.slider("moment", label, moment_labels, start=3)
    fault = panel.buttons("fault", tr("The cause"), fault_labels)
    variant = panel.buttons("rule", tr("The participants"), variant_labels)
    return after_losing(three_phase_commit.cast(variant=variant), moment, fault)
