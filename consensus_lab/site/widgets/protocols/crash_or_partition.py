"""The coordinator of three-phase commit falls silent: the termination protocol survives a crash, but no partition."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.protocols.three_phase_commit import cast
from consensus_lab.site.widgets import Control, Widget
from consensus_lab.site.widgets.protocols._losing import CRASH, CUT, after_losing


def widget() -> Widget:
    """A slider for the moment, and buttons for the fault and for what the participants do about it."""
    moments = [tr("asking p1"), tr("asking both"), tr("writing PreCommit"), tr("PreCommit to p1")]
    moments += [tr("PreCommit to both"), tr("writing Commit"), tr("Commit to p1")]
    controls = (
        Control("moment", tr("The coordinator falls silent after"), dict(enumerate(moments)), slider=True, start=3),
        Control("fault", tr("The cause"), {CRASH: tr("it has crashed"), CUT: tr("it is cut off")}),
        Control("rule", tr("The participants"), {"termination": tr("elect a backup"), "skeen": tr("decide alone")}),
    )
    title = tr("Ten seconds after the coordinator fell silent")
    return Widget(
        title, controls, lambda moment, fault, rule: after_losing(cast(variant=rule), moment, fault), telling=(2, 1, 0)
    )
