"""The board of Raft: the logs line up by index, and each server stands beside its log.

A box shows an entry's command, and has the color of the entry's term. A candidate
counts the votes that have arrived, and a leader the copies that were confirmed to it.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import cast

from consensus_lab.kernel import CLIENT, Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.picture import (
    QUIET,
    Board,
    Brace,
    Chip,
    Column,
    Grid,
    Look,
    Rank,
    Standing,
    Tally,
    Thought,
    not_on_disk,
    remembered,
    restored,
    unwritten,
)
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.invariants import leaders
from consensus_lab.protocols.raft.reads import ReadIndexServer
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.surroundings import compacted, entries_of
from consensus_lab.protocols.raft.teaching import stakes
from consensus_lab.protocols.raft.teaching.stakes import (
    committed_entries,
    forgotten_commit,
    overwritten_indexes,
    repair_facts,
    with_earlier_commits,
    with_stakes,
)
from consensus_lab.protocols.raft.teaching.words import captions, thoughts
from consensus_lab.protocols.raft.teaching.words.entries import (
    name_of_change,
    name_of_entry,
    short_name,
    tone_of_term,
)
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.replicated_log import board as any_log
from consensus_lab.protocols.replicated_log.invariants import Deliveries
from consensus_lab.protocols.replicated_log.messages import name_of

# The keys of the columns, which are shown in the order of their keys. A column of the
# log has the key ``(LOG, index)``, so the log stands left of the variables. A narrow
# window then cuts off the oldest entries first.
ColumnKey = tuple[int, int]
LOG = 0
NEXT = (1, 0)
MATCH = (1, 1)
TIMER = (1, 2)

DETAILS = frozenset(
    {
        "next",
        "match",
        "commit-index",
        "past-vote",
        "past-copies",
        "repairs",
        "snapshots",
        "vote-terms",
    }
)
"""The topics that a free board shows only on request.

The others are timer, term, vote, log, copies, committed, entry-terms, old-entries,
members, follower-members and value.
"""

# The messages that each kind of tally is about. The requests are not among them,
# because a count would seem to contradict the receivers that have not replied yet.
VOTING = frozenset({"RequestVoteReply", "PreVoteReply"})
COPYING = frozenset({"AppendEntriesReply"})
READING = frozenset({"ConfirmLeaderReply"})

OLD_REQUESTS = frozenset({m.AppendEntries.__name__})
"""What a former leader has left in flight would distract from its last commit."""


def board(
    view: View,
    variables: tuple[ColumnKey, ...] = (NEXT, MATCH, TIMER),
    *,
    is_narrow: bool = False,
) -> Board:
    """Draw a lane for each server, with its log and with these variables.

    A server that is down shows what is on its disk. A narrow box says "t4" for term 4.
    """
    processes = remembered(view)  # a server that is down is restored from its disk
    servers: list[Server] = [processes[address] for address in view.cast.servers]
    on_disk = {server.me: cast(Server, restored(view, server.me)) for server in servers}
    leader = _newest_leader(servers)
    highest_won_term = max((election.term for _, election in leaders(view)), default=0)

    badges = {server.me: _badge(server, highest_won_term) for server in servers}
    badges |= any_log.badges_of_clients(view)
    badges |= _badge_of_reader(view)
    standings = {
        server.me: _standing(view, server, on_disk[server.me], leader, highest_won_term)
        for server in servers
    }
    committed = committed_entries(view)
    past = forgotten_commit(view, committed)
    for node, fact in (_crashed_leaders(view, on_disk) | past).items():
        standings[node] = standings[node]._replace(facts=(*standings[node].facts, fact))
    overwritten = overwritten_indexes(view, committed)
    plain = _plain_boxes(servers, on_disk, is_narrow)
    boxes = _marked_boxes(view, servers, plain, committed, overwritten)
    grid = _grid(boxes, leader, variables)
    grid = _with_commits(grid, servers, committed, overwritten)

    # While all entries are of one term, their terms tell nothing.
    terms = {entry.term for server in servers for entry in server.log}
    details = DETAILS if len(terms) > 1 else DETAILS | {"entry-terms"}
    return Board(
        badges,
        grid._replace(title=_title(servers, is_narrow)),
        _note(servers, leader) if leader else Chip(),
        _legend(plain.values()),
        standings=standings,
        thought=_thought(view, leader, is_narrow) if leader else None,
        details=details,
        lingering=OLD_REQUESTS if past and not leader else frozenset(),
    )


def logs(view: View) -> Board:
    """Leave out the timers and the outside client, to make room for long logs."""
    whole = board(view, (NEXT, MATCH), is_narrow=True)
    badges = {node: badge for node, badge in whole.badges.items() if node != CLIENT}
    return whole._replace(badges=badges)


def phase(message: object) -> str | None:
    """Mark the heartbeat timer as QUIET, so that it gets no picture of its own.

    The AppendEntries that it causes is shown instead.
    """
    return QUIET if isinstance(message, m.HeartbeatDue) else None


BOARDS = {"state": board, "logs": logs}
WORDING = captions.WORDING
reaction = thoughts.reaction
plain_witness = stakes.plain_witness
say = WORDING.say  # the text of a whole round, for a user's board to build on


def _newest_leader(servers: list[Server]) -> Server | None:
    """Of the servers that believe that they lead, the one with the highest term."""
    claimants = [server for server in servers if server.leads]
    return max(claimants, key=lambda server: server.current_term, default=None)


# -- the logs --------------------------------------------------------------------------


def _plain_boxes(
    servers: list[Server], on_disk: dict[Address, Server], is_narrow: bool
) -> dict[Address, dict[int, Chip]]:
    """Each server's boxes by index."""
    nameless = {
        entry
        for server in servers
        for index, entry in entries_of(server).items()
        if not name_of_entry(entry, index)
    }
    # Several nameless entries are told apart by their terms.
    stand_in = tr("data") if len(nameless) == 1 and not is_narrow else ""
    return {
        server.me: dict(_log_cells(server, on_disk[server.me], is_narrow, stand_in))
        for server in servers
    }


def _marked_boxes(
    view: View,
    servers: list[Server],
    plain: dict[Address, dict[int, Chip]],
    committed: dict[int, m.Entry],
    overwritten: set[int],
) -> dict[Address, dict[int, Chip]]:
    """The same boxes, compared with the entries that were committed."""
    boxes = {}
    for server in servers:
        log = plain[server.me]
        if server.me in view.processes:
            boxes[server.me] = with_stakes(view, log, server, committed, overwritten)
        else:
            boxes[server.me] = with_earlier_commits(view, log, server, committed)
    return boxes


def _grid(
    boxes: dict[Address, dict[int, Chip]],
    leader: Server | None,
    variables: tuple[ColumnKey, ...],
) -> Grid:
    """The logs side by side, followed by the columns of these variables."""
    headings = {
        NEXT: Column(Chip("next", "grey"), topic="next"),
        MATCH: Column(Chip("match", "grey"), topic="match"),
        TIMER: Column(Chip(tr("timer"), "grey"), topic="timer"),
    }
    columns = {key: headings[key] for key in variables}
    last_index = max(max(log, default=0) for log in boxes.values())
    for index in range(1, max(last_index, 1) + 1):  # Empty logs have a column, too.
        columns[LOG, index] = Column(Chip(str(index), "grey"), topic="log")

    cells: dict[tuple[str, ColumnKey], Chip] = {}
    for server, log in boxes.items():
        for index, chip in log.items():
            cells[server, (LOG, index)] = chip
        # nextIndex and matchIndex belong to the leader, but stand in a follower's lane.
        if leader and server in leader.peers and server in leader.next_index:
            tone = tone_of_term(leader.current_term)
            cells[server, NEXT] = Chip(str(leader.next_index[server]), tone)
            cells[server, MATCH] = Chip(str(leader.match_index[server]), tone)
    cells = {place: chip for place, chip in cells.items() if place[1] in columns}
    # The column TIMER shows how much is left of each server's election timeout.
    countdown = (TIMER, m.ElectionTimeout()) if TIMER in variables else None
    rows = tuple(boxes)
    return Grid(rows, columns, cells, countdown=countdown, asides=variables)


def _title(servers: list[Server], is_narrow: bool) -> str:
    if is_narrow:
        return tr("log (t4 = term 4)")
    # Beside "add s5" and "remove s1", a no-op would look like a third kind of change.
    if any(server.hears(m.AddServer) for server in servers):
        return tr("log (no-op = empty entry)")
    return tr("log index")


def _legend(all_logs: Iterable[dict[int, Chip]]) -> tuple[Chip, ...]:
    stored = Chip(tr("stored"), look="hollow")
    committed = Chip(tr("known to be committed"), look="solid")
    has_unwritten_box = any(
        box.look == "dashed" for log in all_logs for box in log.values()
    )
    if has_unwritten_box:  # The box of a missing entry is dashed, too.
        return Chip(tr("not on disk"), look="dashed"), stored, committed
    return stored, committed


def _with_commits(
    grid: Grid,
    servers: list[Server],
    committed: dict[int, m.Entry],
    overwritten: set[int],
) -> Grid:
    """Mark how far any leader has committed. A server's box may still be hollow."""
    in_some_log = [index for index in committed if (LOG, index) in grid.columns]
    if not in_some_log:
        return grid
    last_index = max(in_some_log)
    last = (LOG, last_index)
    name = short_name(committed[last_index], last_index)
    boxes = [box for (_, column), box in grid.cells.items() if column == last]
    is_known = any(box.look == "solid" for box in boxes)
    if name and last_index in overwritten:
        text = tr("committed {what} was overwritten", what=name)
        return grid._replace(brace=Brace(last, last, text, "committed"))
    is_contested = any(box.tone == "red" for box in grid.cells.values())
    is_contested |= any(stakes.has_conflict(server, committed) for server in servers)
    if is_contested or (name and not is_known):
        return grid  # A brace would seem to contradict these boxes.
    return grid._replace(brace=Brace((LOG, 1), last, tr("committed"), "committed"))


def _log_cells(
    server: Server, on_disk: Server, is_narrow: bool, stand_in: str
) -> Iterator[tuple[int, Chip]]:
    """The boxes of a server's log, each with its index.

    `on_disk` is the same server as it would come back from a crash. An entry is dashed
    until it is on disk, then hollow, and solid once the commit index has reached it.
    `stand_in` is the text for an entry without a name.
    """
    # `compacted` is the last index that a server's snapshot covers. With `joins`, the
    # boxes of these entries are drawn as one bar.
    look: Look = "solid" if compacted(on_disk) == compacted(server) else "dashed"
    for index in range(1, compacted(server) + 1):
        yield index, Chip(tr("snapshot"), "grey", look, joins=True)

    stored_entries = entries_of(on_disk)
    for index, entry in entries_of(server).items():
        if stored_entries.get(index) != entry:
            look = "dashed"
        elif index <= server.commit_index:
            look = "solid"
        else:
            look = "hollow"
        name = _name_at(server, index) or stand_in
        term = f"t{entry.term}" if is_narrow else tr("term {term}", term=entry.term)
        chip = Chip(name or term, tone_of_term(entry.term), look)
        if name:
            chip = chip._replace(label=term, label_topic="entry-terms")
        yield index, chip


def _name_at(server: Server, index: int) -> str:
    """The command of an entry. A change of members is named like "add s5"."""
    entry = entries_of(server)[index]
    if not entry.members:
        return name_of_entry(entry, index)
    return name_of_change(server.members_at(index - 1), entry.members)


# -- what stands beside a node ---------------------------------------------------------


def _badge(server: Server, highest_won_term: int) -> Chip:
    """The role of a server, in a word or two."""
    tone = tone_of_term(server.current_term)
    if server.leads and server.current_term < highest_won_term:
        return Chip(tr("old leader"), tone)
    if server.leads:
        return Chip(tr("leader"), tone)
    if server.state is m.State.CANDIDATE:
        return Chip(tr("candidate"), tone)
    if server.state is not m.State.FOLLOWER:
        return Chip(tr("pre-candidate"), tone)
    if server.me in server.members:
        return Chip(tr("follower"), "grey")
    return Chip(tr("not a member"), "grey")


def _crashed_leaders(view: View, on_disk: dict[Address, Server]) -> dict[Address, Chip]:
    """A fact for each server that went down in a term that it had won."""
    return {
        node: Chip(tr("was leader"), "grey", topic="term")
        for node, election in leaders(view)
        if node not in view.processes and election.term == on_disk[node].current_term
    }


def _badge_of_reader(view: View) -> dict[Address, Chip]:
    """The badge of the outside client, if its latest business is a read."""
    for node, event in reversed(view.decisions):
        if node in view.cast.clients:
            continue
        match event:
            case m.Read():
                return {CLIENT: Chip(tr("waits to read"), "amber")}
            case m.ReadReply(value=value):
                name = tr("no value") if value is None else name_of(value)
                return {CLIENT: Chip(tr("has read {value}", value=name), "green")}
            case m.Submit() | m.Confirmation():
                break
    return {}


def _standing(
    view: View,
    server: Server,
    on_disk: Server,
    leader: Server | None,
    highest_won_term: int,
) -> Standing:
    """A server's rank, its facts with the most important one first, and its tally."""
    rank: Rank = "member"
    tally = None
    if server.leads:
        rank = "leader"
        tally = (
            _read_tally(view, server)
            or _current_copy_tally(view, server)
            or _vote_tally(server)
        )
    elif server.state is not m.State.FOLLOWER:
        rank = "contender"
        tally = _vote_tally(server)

    is_writing = bool(unwritten(view, server.me))
    facts = [_term_fact(server, on_disk, is_writing)]
    if server.hears(m.AddServer):  # It has a rule for that, so its members may change.
        members = _in_short(server.members, view.cast.servers)
        is_replaced = server.leads and server.current_term < highest_won_term
        topic = "follower-members" if rank == "member" or is_replaced else "members"
        facts.append(Chip(tr("members {members}", members=members), topic=topic))
    if leader:
        facts += repair_facts(server, leader)
    if server.voted_for:
        is_news = _is_vote_news(server, leader, highest_won_term)
        topic = "vote" if is_news else "past-vote"
        facts.append(_vote_fact(server, on_disk, is_writing)._replace(topic=topic))
    if server.me in view.processes:  # The rest does not survive a crash.
        if server.hears(m.Read):
            facts += _register(view, server, highest_won_term)
        text = tr("commit index {index}", index=server.commit_index)
        facts.append(Chip(text, "grey", topic="commit-index"))
    return Standing(rank, tone_of_term(server.current_term), tuple(facts), tally)


def _in_short(members: Sequence[Address], servers: Sequence[Address]) -> str:
    """``s1–s4`` for three or more neighbors among the servers, or else all names."""
    places = sorted(servers.index(member) for member in members if member in servers)
    is_long = len(places) == len(members) > 2
    if is_long and places == list(range(places[0], places[-1] + 1)):
        return f"{servers[places[0]]}–{servers[places[-1]]}"
    return " ".join(members)


def _term_fact(server: Server, on_disk: Server, is_writing: bool) -> Chip:
    """A server's term, which says so if it is not on disk yet."""
    term = server.current_term
    chip = Chip(tr("term {term}", term=term), tone_of_term(term))
    if on_disk.current_term != term:
        chip = not_on_disk(chip, is_writing=is_writing)
    return chip._replace(topic="term")


def _vote_fact(server: Server, on_disk: Server, is_writing: bool) -> Chip:
    """A server's vote, which says so if it is not on disk yet."""
    chip = Chip(tr("voted for {candidate}", candidate=server.voted_for))
    is_term_stored = on_disk.current_term == server.current_term
    if is_term_stored and on_disk.voted_for == server.voted_for:
        return chip
    return not_on_disk(chip, is_writing=is_writing)


def _is_vote_news(server: Server, leader: Server | None, highest_won_term: int) -> bool:
    """A vote is in the foreground until the winner replicates its log, or is gone."""
    term = server.current_term
    if server.state is m.State.CANDIDATE or server.leads:
        return False  # Its own vote stands in its tally.
    if term > highest_won_term:
        return True
    if leader is None or leader.current_term != term:
        return False
    return server.last_log_term != term and _copy_tally(leader) is None


def _register(view: View, server: Server, highest_won_term: int) -> list[Chip]:
    """The value in a server's state machine. That of an old leader may be stale."""
    incarnation = Deliveries.of(view).latest.get(server.me)
    value = _value_after(incarnation.commands if incarnation else ())
    if value is None:
        return []
    latest = _value_after(entry.command for entry in committed_entries(view).values())
    if server.leads and server.current_term < highest_won_term and value != latest:
        text = tr("stale value {value}", value=name_of(value))
        return [Chip(text, "red", topic="value")]
    return [Chip(tr("value {value}", value=name_of(value)), topic="value")]


def _value_after(commands: Iterable[object]) -> object:
    """The last command that repeats no earlier one. None if there is no command."""
    values = [command for command in dict.fromkeys(commands) if command is not None]
    return values[-1] if values else None


# -- tallies: what has arrived at a server ---------------------------------------------


def _count(
    server: Server, senders: Iterable[Address], topic: str, about: frozenset[str]
) -> Tally:
    """A tally, still without its text, of those senders that are members."""
    arrived = set(senders)
    itself_first = sorted(server.members, key=lambda member: member != server.me)
    counted = tuple(member for member in itself_first if member in arrived)
    needed = len(server.members) // 2 + 1
    reached = len(counted) >= needed
    if len(counted) > needed:
        needed = 0  # A frame would claim to know which of them came first.
    return Tally(
        "", tuple(server.members), counted, needed, reached, topic=topic, about=about
    )


def _vote_tally(server: Server) -> Tally:
    """The votes that have reached a candidate. A leader still has those that won."""
    tally = _count(server, server.votes_granted, "vote", VOTING)
    count = len(tally.counted)
    if server.state is m.State.PRE_CANDIDATE:
        votes = tr("1 pre-vote") if count == 1 else tr("{count} pre-votes", count=count)
    else:
        votes = tr("1 vote") if count == 1 else tr("{count} votes", count=count)
    if tally.reached and server.hears(m.AddServer):  # Others may count other members.
        text = tr("{count} of its {all} members", count=count, all=len(server.members))
        return tally._replace(text=text)
    if tally.reached:
        return tally._replace(text=tr("{votes}: a majority", votes=votes))
    text = tr("{votes}, needs {needed}", votes=votes, needed=tally.needed)
    return tally._replace(text=text)


def _current_copy_tally(view: View, leader: Server) -> Tally | None:
    """The tally of copies, which is a detail once a follower knows of the commit."""
    tally = _copy_tally(leader)
    index = leader.last_log_index
    if tally is None or leader.commit_index < index:
        return tally
    for other in running(view, Server).values():
        if (
            other.me in tally.counted
            and not other.leads
            and other.commit_index >= index
        ):
            return tally._replace(topic="past-copies")
    return tally


def _copy_tally(leader: Server) -> Tally | None:
    """The copies of a leader's last entry that were confirmed to that leader.

    It is None while the election is the leader's latest success: until a follower has
    confirmed an entry, or the leader has been given something to append.
    """
    index = leader.last_log_index
    if index == 0:
        return None
    entry = entries_of(leader).get(index)  # None if it has gone into a snapshot
    is_own = leader.last_log_term == leader.current_term
    is_no_op = entry == m.Entry(leader.current_term, command=None)
    has_new_work = is_own and not is_no_op
    if not has_new_work and not any(leader.match_index.values()):
        return None

    tally = _count(leader, leader.holders_of(index), "copies", COPYING)
    is_committed = index <= leader.commit_index
    if is_committed and not is_own and not tally.reached:
        return None  # An earlier leader has committed it, so no copy is missing.
    tally = tally._replace(slot=index)
    what = short_name(entry, index) if entry else ""
    if is_committed:
        return _with_confirmations(tally, what, tr("committed"))
    if is_own:
        return _with_confirmations(tally, what, tr("enough"))
    # No number of copies commits an entry of an earlier term: see Figure 8.
    text = _confirmations_in_words(tally, what, tr("old term"))
    return tally._replace(text=text, reached=False)


def _read_tally(view: View, leader: Server) -> Tally | None:
    """Who has confirmed a leader for its latest read, unless it has written since."""
    if not isinstance(leader, ReadIndexServer) or not leader.round:
        return None
    if not leader.reads:  # All reads are answered.
        latest = None
        for node, event in view.decisions:
            if node == leader.me and isinstance(event, m.Readable | m.Committed):
                latest = event
        is_writing = leader.commit_index < leader.last_log_index
        if is_writing or not isinstance(latest, m.Readable):
            return None
    rounds = leader.confirmed  # the latest round that each follower has confirmed
    followers = [follower for follower in rounds if rounds[follower] >= leader.round]
    tally = _count(leader, [leader.me, *followers], "copies", READING)
    return _with_confirmations(tally, tr("read"), tr("enough"))


def _with_confirmations(tally: Tally, what: str, if_reached: str) -> Tally:
    verdict = if_reached if tally.reached else tr("needs {needed}", needed=tally.needed)
    return tally._replace(text=_confirmations_in_words(tally, what, verdict))


def _confirmations_in_words(tally: Tally, what: str, verdict: str) -> str:
    """A text such as "A: 2 of 5, needs 3". `what` may be empty."""
    count = len(tally.counted)
    text = "{count} of {all}, {verdict}"
    words = tr(text, count=count, all=len(tally.members), verdict=verdict)
    return tr("{what}: {count}", what=what, count=words) if what else words


def _thought(view: View, leader: Server, is_narrow: bool) -> Thought | None:
    index = compacted(leader)
    if index and index == leader.last_log_index:
        text = "To save space, a snapshot replaces my log up to index {index}."
        return Thought(leader.me, tr(text, index=index), topic="snapshots")
    if is_narrow:
        return (
            _thought_of_new_leader(leader)
            or stakes.thought_of_deletion(view)
            or _doubt_about_old_entry(leader)
        )
    return _doubt_about_old_entry(leader)


def _thought_of_new_leader(leader: Server) -> Thought | None:
    """Sum up a leader's first replies, because long logs leave no room for a tally."""
    if leader.last_log_term == leader.current_term:
        return None
    index = leader.last_log_index
    lagging = [peer for peer in leader.peers if leader.next_index.get(peer, 0) <= index]
    if not lagging and not any(leader.match_index.values()):
        text = "With my own vote I have {count} of {all}, so I am the leader."
        count = len(leader.votes_granted)
        return Thought(leader.me, tr(text, count=count, all=len(leader.members)))
    if lagging and all(leader.next_index.get(peer) == index for peer in lagging):
        text = "{who} lacked my entry {index}, so I try an earlier one."
        return Thought(leader.me, tr(text, who=Names(lagging), index=index))
    return None


def _doubt_about_old_entry(leader: Server) -> Thought | None:
    """Why a leader does not commit its last entry, although a majority has it."""
    index = leader.last_log_index
    is_old = leader.last_log_term < leader.current_term
    on_a_majority = _count(leader, leader.holders_of(index), "copies", COPYING).reached
    is_open = max(leader.commit_index, compacted(leader)) < index
    if not (is_old and on_a_majority and is_open):
        return None
    text = "A majority has {what}, but it is from an old term. I can't commit it yet."
    what = short_name(entries_of(leader)[index], index)
    what = what or tr("entry {index}", index=index)
    return Thought(leader.me, tr(text, what=what), topic="old-entries")


# -- the note --------------------------------------------------------------------------


def _note(servers: list[Server], leader: Server) -> Chip:
    """Explain the details, or warn that a log is shorter than the leader's `match`.

    That happens, for example, when a viewer wipes a follower's disk.
    """
    forgetful = Names(
        server.me
        for server in servers
        if server.current_term <= leader.current_term
        and server.last_log_index < leader.match_index.get(server.me, 0)
    )
    if forgetful:
        text = "{leader} counts on entries that {who} {who:does|do} not have."
        return Chip(tr(text, leader=leader.me, who=forgetful), "red")
    text = "{who} sends entries from next on, and knows of copies up to match"
    return Chip(tr(text, who=leader.me), "grey")
