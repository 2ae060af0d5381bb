"""The board of the election: what each server has to offer, whom it votes for, and how
many votes have reached it.

A row shows the server's own epoch, zxid and id, which do not change during an election.
When the server compares them with another vote, the first field that differs decides.
That field is highlighted, and says how it compares, as in ``1.4 (older)``.

ZAB draws its elections with this board, too. The votes and tallies are in `standings`,
and the sentences under the board in `words`. A story can introduce the topics
``epoch``, ``zxid``, ``id``, ``tally``, ``voter-tally``, ``wait``, ``round``,
``looking``, ``hearsay``, ``dead-candidate`` and ``flaw``.
"""

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, cast

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.quorum import Hierarchical, Majority, Quorum, Weighted
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names, Wording
from consensus_lab.presentation.picture import (
    Arrival,
    Board,
    Chip,
    Column,
    Grid,
    Meaning,
    Standing,
    Tally,
    Thought,
    Tone,
    remembered,
    tone_number,
)
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.messages import (
    NOBODY,
    UNTRUSTED,
    Closed,
    Follow,
    Notification,
    State,
    Vote,
    Welcome,
)
from consensus_lab.protocols.election.peer import Peer
from consensus_lab.protocols.election.teaching.standings import (
    rank_of,
    tally_of,
    vote_facts,
    vote_tally,
    votes_arrived,
)
from consensus_lab.protocols.election.teaching.words import captions, thoughts
from consensus_lab.protocols.election.teaching.words.thoughts import (
    HEARSAY,
    thought_of,
    thought_of_giving_up,
    thought_of_hearsay,
    thought_of_too_few_groups,
    unconfirmed_report,
)
from consensus_lab.protocols.reading import running

if TYPE_CHECKING:
    from consensus_lab.sim import World

# `consensus_lab.board.style` looks for these names beside `board`.
phase = captions.phase
say = captions.say
reaction = thoughts.reaction
WORDING = Wording(of_results=captions.results)

# The keys of the columns, from left to right.
GROUP, WEIGHT, ACCEPTED, EPOCH, ZXID, ID = range(6)
TOPICS = {EPOCH: "epoch", ZXID: "zxid", ID: "id"}
DEAD_CANDIDATE = "dead-candidate"
OWN_VOTE = "own-vote"
"""The topic of a tally that has counted nothing but its server's own vote."""
OLD_VOTES = frozenset({Notification.__name__})
"""A vote that lingers in flight may contradict the one beside its sender."""

Row = dict[int, Chip]
"""The cells of one server, by the key of their column."""


def board(view: View) -> Board:
    """Draw a row for each server. A server that is down shows only its disk."""
    peers = remembered(view)  # A server that is down is rebuilt from its disk.
    initial_votes = {me: peer.initial_vote() for me, peer in peers.items()}
    cells = _cells(view, peers) | _comparisons(view, initial_votes)
    headings = _headings()
    columns = {
        column: Column(Chip(headings[column]), topic=TOPICS.get(column, ""))
        for _, column in cells
    }
    # `logical_clock` is a server's round, which matters only once there is a second.
    with_rounds = any(peer.logical_clock > 1 for peer in peers.values())
    electors = running(view, Elector)
    return Board(
        badges={me: badge(me, peer) for me, peer in peers.items()},
        body=Grid(tuple(peers), columns, cells, title=_title(initial_votes.values())),
        note=_note(view),
        standings={
            me: _standing(view, me, peer, with_rounds) for me, peer in electors.items()
        },
        thought=thought_of_giving_up(view)
        or thought_of_too_few_groups(electors)
        or thought_of(electors)
        or _thought_of_a_winner(view)
        or thought_of_hearsay(electors),
        on_arrows=_hidden_arrows(view),
        details=frozenset({OWN_VOTE, HEARSAY, DEAD_CANDIDATE}),
        lingering=OLD_VOTES | {Closed.__name__, Follow.__name__, Welcome.__name__},
        reworded=reworded(view),
        arrivals=_old_welcomes(view),
    )


def reworded(view: View) -> dict[tuple[Address, str], tuple[Chip, str]]:
    """Other words for the messages that would seem to contradict their sender."""
    words = {}
    for me, peer in running(view, Elector).items():
        if observer_facts(me, peer):  # It passes on a vote, which nobody counts.
            speech = tr("Who is the leader?")
            words[me, Notification.__name__] = (Chip(tr("who leads?")), speech)
        # A leader may close a silent connection and go on leading.
        if isinstance(peer, Peer) and peer.state in (State.FOLLOWING, State.OBSERVING):
            token = Chip(tr("disconnect"), "grey")
            speech = tr("(sent earlier) I am closing our old connection.")
            words[me, Closed.__name__] = (token, speech)
    return words


def _old_welcomes(view: View) -> dict[Arrival, Meaning]:
    """A Welcome that leaves a server waiting was meant for an earlier connection."""
    speech = tr("I am the leader, and you may follow me.")
    meaning = Meaning(Chip(tr("old welcome"), "red"), speech)
    return {
        Arrival(peer.leader, me, Welcome.__name__): meaning
        for me, peer in running(view, Peer).items()
        if peer.leader is not None and not peer.established
    }


def _hidden_arrows(view: View) -> dict[str, str]:
    """Leave out each Closed to a leader that is down, which would hide the votes."""
    last_leaders = {peer.current.candidate for peer in running(view, Elector).values()}
    return {Closed.__name__: ""} if last_leaders.isdisjoint(view.processes) else {}


def _thought_of_a_winner(view: View) -> Thought | None:
    """What a server concludes when it is elected, since no message tells it so."""
    peers = running(view, Peer)
    if any(peer.state is State.LEADING and peer.established for peer in peers.values()):
        return None
    for me, peer in reversed(peers.items()):
        if peer.state is State.LEADING and peer.learners <= {me}:
            tally = vote_tally(me, peer)
            if tally and tally.reached:
                return Thought(me, tr("I have enough votes, so I am elected."))
    return None


def plain_witness(view: View, invariant_name: str) -> str:
    """Say without notation how an invariant is violated. Empty if we have no words."""
    leaders = [
        me for me, peer in running(view, Peer).items() if peer.state is State.LEADING
    ]
    if invariant_name != "HIGHEST" or len(leaders) != 1:
        return ""
    votes = {me: peer.initial_vote() for me, peer in remembered(view).items()}
    own, best = votes[leaders[0]], max(votes.values())
    if own.peer_epoch != best.peer_epoch or own.zxid == best.zxid:
        return ""
    newer = [me for me, vote in votes.items() if vote > own and vote.zxid > own.zxid]
    return tr(
        "{node}'s log is older than that of {who}", node=leaders[0], who=Names(newer)
    )


def _title(votes: Collection[Vote]) -> str:
    """Explain one of the zxids, which a reader would take for a decimal number."""
    zxids = [vote.zxid for vote in votes if vote != NOBODY and vote.zxid.counter > 0]
    if not zxids:
        return ""
    example = max(zxids)
    return tr(
        "({zxid} = epoch {epoch}, write {counter})",
        zxid=str(example),
        epoch=example.epoch,
        counter=example.counter,
    )


def _headings() -> dict[int, str]:
    return {
        GROUP: tr("belongs to"),
        WEIGHT: tr("weight"),
        ACCEPTED: tr("promised epoch"),
        EPOCH: tr("epoch"),
        ZXID: tr("last write"),
        ID: "id",
    }


def role(peer: Elector) -> Chip:
    """The label beside a server, which names its state.

    A server that its leader has not welcomed yet (`established`) is joining.
    """
    if peer.state is State.LOOKING:
        return Chip(tr("looking"), "amber")
    if peer.state is State.LEADING:
        return Chip(tr("leader"))
    if isinstance(peer, Peer) and not peer.established:
        return Chip(tr("joining"))
    return Chip(tr("follower") if peer.state is State.FOLLOWING else tr("observer"))


def badge(me: Address, peer: Elector) -> Chip:
    """A server's role. Beside a vote, which is plainer, "looking" is a topic."""
    if vote_facts(me, peer) or observer_facts(me, peer):
        return role(peer)._replace(topic="looking")
    return role(peer)


def observer_facts(me: Address, peer: Elector) -> tuple[Chip, ...]:
    """What stands beside a looking observer, in place of a vote."""
    if peer.state is not State.LOOKING or me in peer.quorum.members:
        return ()
    return (Chip(tr("observer")), Chip(tr("seeks a leader"), "amber"))


# -- what stands beside a server -------------------------------------------------------


def _standing(view: View, me: Address, peer: Elector, with_rounds: bool) -> Standing:
    """A running server's vote or leader, its round, and what it has counted."""
    facts = [*vote_facts(me, peer), *observer_facts(me, peer)]
    if vote_facts(me, peer) and peer.candidate not in view.processes:
        text = tr("can't tell {node} is down", node=peer.candidate)
        facts.append(Chip(text, topic=DEAD_CANDIDATE))
    if peer.finalizing:  # it has counted a quorum, and waits for a better vote
        facts.append(Chip(tr("waits for late votes"), topic="wait"))
    if peer.state is State.LEADING:
        if isinstance(peer, Peer) and not peer.established:
            facts.append(Chip(tr("awaits followers"), "amber"))
    elif peer.state is not State.LOOKING:
        is_joining = isinstance(peer, Peer) and not peer.established
        text = tr(
            "waits for {node}" if is_joining else "led by {node}", node=peer.leader
        )
        facts.append(Chip(text))
    if with_rounds:
        text = tr("round {number}", number=peer.logical_clock)
        facts.insert(0, Chip(text, topic="round"))
    tally = _tally(me, peer)
    if tally is not None:
        # While a server has only its own vote, "votes for n1" says it all.
        has_only_itself = set(tally.counted) <= {me}
        is_for_another = peer.state is State.LOOKING and peer.candidate != me
        topic = "voter-tally" if is_for_another else "tally"
        tally = tally._replace(topic=OWN_VOTE if has_only_itself else topic)
    return Standing(rank_of(me, peer), facts=tuple(facts), tally=tally)


def _tally(me: Address, peer: Elector) -> Tally | None:
    """The votes that have reached a server, or a leader's connected followers."""
    if peer.state is State.LOOKING:
        # A count of weights or groups is long, so it stands only beside a candidate.
        has_room = isinstance(peer.quorum, Majority) or peer.candidate == me
        return vote_tally(me, peer) if has_room else None
    if peer.state is not State.LEADING:
        return None
    # A leader is one of its own learners.
    connected = peer.learners & peer.quorum.members if isinstance(peer, Peer) else {me}
    if connected == {me}:
        return vote_tally(me, peer)
    arrived = tr("{count} joined", count=len(connected))
    if isinstance(peer.quorum, Hierarchical):  # A minority of servers may be enough.
        arrived = votes_arrived(peer.quorum, set(connected))
    return tally_of(peer.quorum, connected, arrived, about=[Follow, Welcome, Closed])


# -- the cells of a row ----------------------------------------------------------------


def _cells(view: View, peers: Mapping[Address, Peer]) -> dict[tuple[str, int], Chip]:
    """What each voter has to offer. An observer does not stand for election."""
    has_begun = any(peer.recvset.keys() - {me} for me, peer in peers.items())
    cells = {}
    for me, peer in peers.items():
        vote = peer.initial_vote()
        if vote == NOBODY:
            continue
        row = {column: Chip(text) for column, text in _field_texts(vote).items()}
        row |= _quorum_cells(view, me, peer.quorum)
        if peer.accepted_epoch != vote.peer_epoch:
            aside = tr("(not in vote)") if has_begun else ""
            text = f"{peer.accepted_epoch} {aside}".strip()
            row[ACCEPTED] = Chip(text, "grey", aside=aside)
        cells.update({(me, column): chip for column, chip in row.items()})
    return cells


def _comparisons(
    view: View, initial_votes: Mapping[Address, Vote]
) -> dict[tuple[str, int], Chip]:
    """The cells that say why servers have changed their votes, or have kept them."""
    electors = running(view, Elector)
    best = _field_texts(max(initial_votes.values()))
    changed = {}
    kept = {}
    for me, peer in electors.items():
        if not _is_comparing(view, peer):
            continue
        for column, chip in _comparison(peer, initial_votes[me]).items():
            if peer.candidate != me:
                changed[me, column] = chip
            # "newer" would look wrong beside a row that is newer still.
            elif _field_texts(initial_votes[me])[column] == best[column]:
                kept[me, column] = chip
    # If different fields have decided, the winner's mark would contradict one of them.
    columns = {column for _, column in changed | kept}
    return changed if changed and len(columns) > 1 else changed | kept


def _quorum_cells(view: View, me: Address, quorum: Quorum) -> Row:
    """A voter's group and weight. Weights are left out if they are all 1."""
    groups = quorum.groups if isinstance(quorum, Hierarchical) else (quorum,)
    row = {}
    for number, group in enumerate(groups, start=1):
        weights = dict(group.weights) if isinstance(group, Weighted) else {}
        if me not in weights:
            continue
        if isinstance(quorum, Hierarchical):
            row[GROUP] = _group_cell(view, me, number, sorted(weights))
        if set(weights.values()) != {1}:
            row[WEIGHT] = Chip(str(weights[me]))
            if not weights[me]:
                row[WEIGHT] = Chip(tr("0: can't win"), "red")
    return row


def _group_cell(view: View, me: Address, number: int, voters: list[Address]) -> Chip:
    """The name of a voter's group. Its middle row also counts the running voters."""
    name = tr("group {number}", number=number)
    if me != voters[len(voters) // 2]:
        return Chip(name, tone_number(number))
    count = sum(voter in view.processes for voter in voters)
    aside = tr("({count} of {all} up)", count=count, all=len(voters))
    return Chip(f"{name} {aside}", tone_number(number), aside=aside)


def _field_texts(vote: Vote) -> dict[int, str]:
    """The fields of a vote by their column, in the order in which they are compared."""
    # A server that may have lost its data has the zxid UNTRUSTED, or -1 in Apache.
    zxid = "-1" if vote.zxid == UNTRUSTED else str(vote.zxid)
    return {EPOCH: str(vote.peer_epoch), ZXID: zxid, ID: str(vote.sid)}


def _is_comparing(view: View, peer: Elector) -> bool:
    """Whether the reason for a server's vote is still news.

    It no longer is once there is a leader, or its candidate is down or has a quorum.
    """
    electors = running(view, Elector)
    if peer.state is not State.LOOKING or peer.candidate not in electors:
        return False
    has_leader = any(other.state is State.LEADING for other in electors.values())
    return not has_leader and not electors[peer.candidate].finalizing


def _comparison(peer: Elector, initial_vote: Vote) -> Row:
    """The cell with the comparison that decided a vote, such as ``1.4 (older)``."""
    vote = peer.proposal
    if NOBODY in (vote, initial_vote) or initial_vote.candidate in peer.weightless:
        return {}
    rival = _rival(peer, vote, initial_vote)
    if rival is None:
        return {}
    row = _deciding_field(initial_vote, rival)
    keeps_vote_by_id = vote == initial_vote and ID in row  # which needs no comment
    return {} if keeps_vote_by_id else row


def _rival(peer: Elector, vote: Vote, initial_vote: Vote) -> Vote | None:
    """The vote with which the board compares a server's own epoch, zxid and id.

    That is the vote which the server has adopted. If it still votes for itself, it is
    the best vote for another candidate that it has received.
    """
    if vote.sid != initial_vote.sid:
        return vote
    received_votes = [notification.vote for notification in peer.recvset.values()]
    rivals = [
        other
        for other in received_votes
        if other.sid != initial_vote.sid and other.candidate not in peer.weightless
    ]
    return max(rivals, default=None)


def _deciding_field(vote: Vote, rival: Vote) -> Row:
    """The first field in which two votes differ, and how `vote` compares in it."""
    is_better = vote > rival
    rival_texts = _field_texts(rival)
    for column, text in _field_texts(vote).items():
        if text != rival_texts[column]:
            # As an aside, it can go away without making the value look new.
            aside = _compared(column, is_better)
            tone: Tone = "green" if is_better else "amber"
            return {column: Chip(f"{text} {aside}", tone, "hollow", aside=aside)}
    return {}


def _compared(column: int, is_better: bool) -> str:
    if column == ID:
        return tr("(higher)") if is_better else tr("(lower)")
    return tr("(newer)") if is_better else tr("(older)")


# -- the note under the rows -----------------------------------------------------------


def _note(view: View) -> Chip:
    """Explain why a server does not join a leader, or else who follows each leader."""
    for me, elector in running(view, Elector).items():
        if note := _unconfirmed_leader_note(me, elector):
            return note
    notes = [
        _leader_note(view, me, peer)
        for me, peer in running(view, Peer).items()
        if peer.state is State.LEADING
    ]
    if not notes:
        return Chip()
    # Warnings come first, and the first note gives the whole line its color.
    notes.sort(key=lambda note: note.tone == "green")
    return Chip(" ".join(note.text for note in notes), notes[0].tone)


def _unconfirmed_leader_note(me: Address, peer: Elector) -> Chip | None:
    """A note if a looking server has heard of a leader, but only from other servers."""
    report = unconfirmed_report(me, peer)
    if report is None:
        return None
    text = tr(
        "{who} told {me} that {leader} is the leader, but {leader} has not said so.",
        me=me,
        who=Names(sorted(peer.supporters(report, peer.out_of_election))),
        leader=report.vote.candidate,
    )
    return Chip(text, "amber")


def _leader_note(view: View, me: Address, leader: Peer) -> Chip:
    """Say whether a quorum follows this leader, which is what makes it a real one."""
    if not leader.established:
        text = tr("{me} is elected, but has no quorum of followers yet.", me=me)
        return Chip(text, "amber")
    voters = following(view, me) & leader.learners & leader.quorum.members
    if not leader.quorum.reached(voters):
        text = tr("{me} cannot reach a quorum, but does not know that yet.", me=me)
        return Chip(text, "amber")
    text = tr("{me} leads a quorum: {who}.", me=me, who=Names(sorted(voters)))
    return Chip(text, "green")


def following(view: View, leader: Address) -> set[Address]:
    """The servers that follow a leader and can answer it, including the leader.

    The leader's own list is not enough, because it is the last to learn of a loss.
    """
    peers = running(view, Elector)
    return {
        server
        for server, peer in peers.items()
        if peer.leader == leader and _can_answer(view, server, leader)
    }


def _can_answer(view: View, server: Address, leader: Address) -> bool:
    """Whether a server is not paused, and its links to and from the leader work."""
    if not hasattr(view, "network"):
        return True  # only a simulated world knows of cut links and pauses
    world = cast("World", view)
    if world.network.is_cut((server, leader)) or world.network.is_cut((leader, server)):
        return False
    return server == leader or bool(world.machines[server].running)
