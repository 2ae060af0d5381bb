"""The participants on the board of two-phase and three-phase commit.

Each has a lane with its vote, its account, and what it knows about the outcome. The two
protocols have no classes of process and no `State` in common. So `Voter` describes what
their participants share, and states are compared by their names.
"""

from collections.abc import Collection

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import (
    Brace,
    Chip,
    Column,
    Grid,
    Thought,
    Tone,
    not_on_disk,
    remembered,
    unwritten,
)
from consensus_lab.protocols.reading import records
from consensus_lab.protocols.two_phase_commit.invariants import Voter
from consensus_lab.protocols.two_phase_commit.messages import Abort
from consensus_lab.protocols.two_phase_commit.teaching.split import (
    at_stake,
    participants_disagree,
    split_in,
)
from consensus_lab.protocols.two_phase_commit.teaching.words.transfer import (
    Account,
    accounts_in,
    purpose_of,
)

VOTE, DATA, OUTCOME = range(3)  # the keys of the columns
VOTING = "votes"
"""The topic of the column of votes. Without it, a no is a label on the outcome."""
PHASES = "phases"
"""The topic of the strip that names the phases."""


def takes_votes(view: View) -> bool:
    """Return False for one-phase commit, whose coordinator says that it takes none."""
    processes = view.cast.processes.values()
    return all(getattr(process, "takes_votes", True) for process in processes)


def lanes(view: View, yes_record: type, relied_on: Collection[Address]) -> Grid:
    """Draw a row for each participant. One that is down is shown as its disk has it.

    `yes_record` is the class of the record that stands for a yes vote. `relied_on` are
    the participants that a coordinator takes to have voted yes.
    """
    columns = {
        VOTE: Column(Chip(tr("vote"), "grey"), topic=VOTING),
        DATA: Column(Chip(tr("account"), "grey")),
        OUTCOME: Column(Chip(tr("outcome"), "grey")),
    }
    if not takes_votes(view):
        del columns[VOTE]
    disagreeing = split_in(view).nodes
    if participants_disagree(view):
        columns[OUTCOME] = Column(Chip(tr("disagree!"), "red"))

    accounts = accounts_in(view)
    participants = []
    cells = {}
    for me, process in remembered(view).items():
        if process.role != "participant":
            continue
        participants.append(me)
        account = _data_chip(process, view.cast.processes[me], accounts.get(me))
        row = {
            VOTE: _vote_chip(view, me, process, yes_record, me in relied_on),
            DATA: at_stake(account) if me in disagreeing else account,
            OUTCOME: _outcome_chip(view, me, process, yes_record),
        }
        for column in columns:
            chip = row[column]
            if chip is not None:
                cells[me, column] = chip

    transaction = Brace(DATA, OUTCOME, purpose_of(view))
    # A participant that is blocked gets the word "blocked" in the column OUTCOME.
    return Grid(tuple(participants), columns, cells, transaction, blocked_in=OUTCOME)


def _vote_chip(
    view: View, me: Address, participant: Voter, yes_record: type, is_relied_on: bool
) -> Chip | None:
    """Show how a participant has voted, or return None if it has not voted yet."""
    state = participant.state.name
    pending_records = unwritten(view, me)  # written, but not on disk yet
    yes = Chip(tr("yes"), "green", "hollow")
    if any(type(record) is yes_record for record in pending_records):
        return not_on_disk(yes)
    if state in ("READY", "PRECOMMIT") or records(view, me, yes_record):
        return yes

    if is_relied_on and lacks_yes(view, me, participant, yes_record):
        # A crash may have lost its yes, or the coordinator may count a yes that was
        # never sent. The state does not tell which, so say what is true of both.
        return Chip(tr("no yes"), "amber", label=tr("disk holds"))

    if state == "ABORT":
        # To abort before voting yes counts as a no, even if nobody has asked yet.
        text = tr("counts as no") if participant.willing else tr("no")
        no = Chip(text, "red", "hollow")
        return not_on_disk(no) if pending_records else no
    return None


def lacks_yes(view: View, me: Address, participant: Voter, yes_record: type) -> bool:
    """Whether a participant could commit, but has no yes in memory or on disk."""
    if not participant.willing or participant.state.name in ("READY", "PRECOMMIT"):
        return False
    written = (*view.journal(me), *unwritten(view, me))
    return takes_votes(view) and not any(
        isinstance(record, yes_record) for record in written
    )


def _data_chip(participant: Voter, at_first: object, account: Account | None) -> Chip:
    """Show whether an account is locked, or else whether it has changed.

    `at_first` is the participant as it was before the transaction.
    """
    if participant.lock:
        return Chip(tr("locked"), "amber", "hollow")
    # A user's participant need not have a value.
    value = getattr(participant, "value", None)
    has_changed = value != getattr(at_first, "value", None)
    tone: Tone = "green" if has_changed else "grey"
    if account is None:
        return Chip(tr("changed") if has_changed else tr("unchanged"), tone)

    if not has_changed:
        if participant.state.name not in ("COMMIT", "ABORT"):
            return Chip(account.planned(), tone)
        if account.change < 0 and not participant.willing:
            return Chip(tr("can't pay"), tone)
    return Chip(account.settled(has_changed), tone)


def _outcome_chip(
    view: View, me: Address, participant: Voter, yes_record: type
) -> Chip | None:
    """Show what a participant knows about the outcome. In INIT, show nothing."""
    match participant.state.name:
        case "INIT":
            return None
        case "PRECOMMIT":
            chip = _undecided(tr("to commit"), "teal")
        case "PREABORT":
            chip = _undecided(tr("to abort"), "pink")
        case "COMMIT":
            chip = Chip(tr("commit"), "green", "solid")
        case "ABORT":
            chip = Chip(tr("abort"), "red", "solid")
        case _:
            chip = Chip(tr("in doubt"), "grey", "dashed")
    # A yes vote that is not on disk yet is marked in the label instead.
    if any(type(record) is not yes_record for record in unwritten(view, me)):
        return not_on_disk(chip)
    if participant.state.name in ("READY", "RECOVERING", "ABORT") and takes_votes(view):
        return chip._replace(label=_vote_label(view, me, participant, yes_record))
    return chip


def _undecided(direction: str, tone: Tone) -> Chip:
    """A state of the middle phase. Green or red would make it look like an outcome."""
    # A `fleeting` chip is not shown as lost when the decision replaces it.
    return Chip(direction, tone, "hollow", fleeting=True, label=tr("leans"))


def _vote_label(view: View, me: Address, participant: Voter, yes_record: type) -> str:
    """Name a vote, unless it is the usual one: a yes that is on disk."""
    if any(type(record) is yes_record for record in unwritten(view, me)):
        return tr("writing")
    if participant.state.name == "READY" or records(view, me, yes_record):
        return ""
    if not participant.willing:
        return tr("vote: no")
    return tr("gave up") if me == _first_to_abort(view) else ""


def _first_to_abort(view: View) -> Address | None:
    if not view.decisions:
        return None
    aborted = (node for node, verdict in view.chronicle if isinstance(verdict, Abort))
    return next(aborted, None)


def reason_of_participant(view: View, yes_record: type) -> Thought | None:
    """Explain the first abort, if it is that of a participant without a yes vote."""
    me = _first_to_abort(view)
    if me is None or records(view, me, yes_record):
        return None
    participant = remembered(view)[me]
    if participant.role != "participant":
        return None
    if participant.willing:
        return Thought(me, tr("I have no record of voting yes, so I may abort."))
    return Thought(me, tr("I cannot do my part of the transfer. I abort."))
