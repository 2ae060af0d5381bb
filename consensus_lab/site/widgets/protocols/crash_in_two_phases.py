"""The coordinator of two-phase commit crashes: every rule for a participant in doubt blocks or splits somewhere."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.mutants.two_phase_commit import AbortsAlone, CommitsAlone
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.protocols.two_phase_commit.cooperative import CooperativeParticipant
from consensus_lab.site.widgets import Control, Widget
from consensus_lab.site.widgets.protocols._losing import after_losing


def widget() -> Widget:
    """A slider for the moment of the crash, and a button for each rule."""
    moments = (tr("asking p1"), tr("asking both"), tr("writing Commit"), tr("telling p1"), tr("telling both"))
    rules = {None: tr("it waits"), AbortsAlone: tr("it aborts"), CommitsAlone: tr("it commits")}
    controls = (
        Control("moment", tr("The coordinator crashes after"), dict(enumerate(moments)), slider=True, start=3),
        Control("rule", tr("If a participant is in doubt"), {**rules, CooperativeParticipant: tr("it asks its peer")}),
    )
    title = tr("Ten seconds after the coordinator crashed")
    return Widget(title, controls, lambda moment, rule: after_losing(cast(participant=rule), moment))
