"""The widgets of the chapter on Raft."""

from functools import cache
from typing import Any

from consensus_lab.board.scenes import scene_of
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Grid,
    Look,
    remembered,
    tone_of,
)
from consensus_lab.protocols import raft
from consensus_lab.protocols.raft.teaching.board import logs
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim import Crash, World
from consensus_lab.site.figures import performed
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.site.widgets.runs import played, unjudged

OLD_LEADER = """
    fire s1 ElectionTimeout; run for 0.15 s; partition s1 | s2 s3; {alone}
    fire s2 ElectionTimeout; run for 0.15 s
    submit s2 Submit(b"A"); run until s3.commit_index = 3; crash s2 reaching nobody
    heal all; run until s1.state = FOLLOWER
    fire s1 ElectionTimeout; sync s1; deliver s1 -> s3 RequestVote; sync s3
    deliver s3 -> s1 newest RequestVoteReply
"""
"""The script of `raft_vote`, in which a deposed leader stands again.

s1 leads and is cut off. {alone} stands for the commands that it gets meanwhile. s2
replaces it, commits A with s3, and crashes. Then s1 asks s3 for its vote.
"""

FIGURE_EIGHT = """
    fire s1 ElectionTimeout; run for 0.08 s
    submit s1 Submit(b"red"); sync s1; crash s1 reaching nobody

    fire s2 ElectionTimeout; sync s2; delay s2 -> s1 RequestVote; run for 0.08 s
    submit s2 Submit(b"blue"); sync s2
    drop s2 -> s1 AppendEntries; drop s2 -> s3 AppendEntries; crash s2

    recover s1; deliver s2 -> s1 RequestVote; fire s1 ElectionTimeout; sync s1
    delay s1 -> s2 RequestVote; deliver s1 -> s3 RequestVote; run for 0.15 s; crash s1

    recover s2; deliver s1 -> s2 RequestVote; fire s2 ElectionTimeout; sync s2
    deliver s2 -> s3 RequestVote; run for 0.2 s
"""
"""The paper's Figure 8 on three servers, with a paragraph for each leader."""


def _script_lines(script: str) -> list[str]:
    """Split a script whose steps are separated by semicolons or by line breaks."""
    steps = script.replace(";", "\n").splitlines()
    return [step.strip() for step in steps if step.strip()]


@widget("The leader s1 sends entry 3")
def raft_append(panel: Panel) -> Shown:
    """Show what goes wrong if a follower does not compare the previous entry's term.

    s1 wins term 4, and sends its entries to s2. The reader chooses the follower's rule,
    and the log of s2, which is written as its terms: "12" has the terms 1 and 2. A
    follower that checks only the length of its log finds a missing entry, but not a
    wrong one.
    """
    rule_labels = {
        "skips-consistency-check": tr("that a previous entry exists"),
        "correct": tr("that entry's term as well"),
    }
    log_labels = {
        "13": tr("the leader's entry"),
        "1": tr("no entry"),
        "12": tr("an entry of term 2"),
    }
    rule = panel.buttons("rule", tr("A follower checks"), rule_labels)
    log = panel.buttons("log", tr("At index 2, s2 had"), log_labels, start="12")

    # Each log is written as its terms: "13" has an entry of term 1 and one of term 3.
    cast = raft.cast(clients=0, commands=0, logs=("13", log, "13"), variant=rule)
    # `unjudged` checks no invariants, so that the wrong rule can play to the end.
    world = unjudged(cast, "fire s1 ElectionTimeout", "run for 0.25 s").world
    leader_log = world.processes["s1"].facts()["log"]
    follower_log = world.processes["s2"].facts()["log"]
    if follower_log == leader_log:
        sentence = tr("s2 has ended up with the same log as its leader.")
    else:
        sentence = tr(
            "Wrong: s2 has kept its entry from term 2 and applied it, while the "
            "others applied the entry from term 3."
        )
    return Shown(scene_of(logs(world), world, arrows=()), sentence)


@widget("Can the old leader s1 be elected again?")
def raft_vote(panel: Panel) -> Shown:
    """Show which comparison of logs keeps a deposed leader from winning again.

    s1 is cut off, and takes some commands. s2 replaces it, commits A with s3, and
    crashes. Then s1 stands again. To compare lengths is good enough only until s1 has
    taken two commands.
    """
    rule_labels = {
        "votes-for-any-log": tr("nothing"),
        "votes-for-longer-log": tr("lengths"),
        "correct": tr("last terms"),
    }
    rule = panel.buttons("rule", tr("Voters compare"), rule_labels)
    command_count = panel.slider("taken", tr("Commands that only s1 has"), range(4))

    world = _after_old_leader_stands(rule, command_count)
    if not world.processes["s1"].leads:
        sentence = tr("Safe: s3 denies its vote, so s1 cannot be elected without A.")
    elif rule == "votes-for-longer-log":
        sentence = tr(
            "Lost: s1's log is long enough to get s3's vote, but it "
            "lacks the committed command A."
        )
    else:
        sentence = tr(
            "Lost: s3 has voted for s1, "
            "which lacks the committed command A and will overwrite it."
        )
    return Shown(scene_of(logs(world), world, arrows=()), sentence)


@cache
def _after_old_leader_stands(rule: str, command_count: int) -> World:
    """The end of the run OLD_LEADER. It is played once for all languages."""
    submissions = [
        f'submit s1 Submit(b"{command}")' for command in "PQR"[:command_count]
    ]
    script = OLD_LEADER.format(alone="; ".join(submissions))
    cast = raft.cast(clients=0, commands=0, variant=rule)
    return unjudged(cast, *_script_lines(script)).world


def first_entry(protocol: str, server: Any) -> tuple[str, bool]:
    """Describe the one entry of a server's log, and say whether it has been applied.

    The text has the entry's value, and the number by which that protocol ranks it: the
    server's epoch in ZAB, the entry's term in Raft, and its ballot in Multi-Paxos. The
    three protocols have no class of server in common.
    """
    # A log has at most one entry here, so each `join` gives that entry's text or "".
    if protocol == "ZAB":
        # In that story, red is proposed in epoch 1, and blue in epoch 2.
        colors = ("red ", "blue ")
        color = "".join(colors[txn.zxid.epoch - 1] for txn in server.history.log)
        has_applied = bool(server.replica)
        return f"{color}({server.current_epoch})", has_applied
    if protocol == "Raft":
        text = "".join(f"{entry.command.decode()} {entry.term}" for entry in server.log)
        return text, bool(server.last_applied)
    vote = server.votes.get(1)  # in Multi-Paxos, the vote in slot 1
    text = f"{vote.command.operation.value} {vote.ballot.number}" if vote else ""
    return text, bool(server.applied)


@widget("The same crashes in three protocols")
def figure_eight(panel: Panel) -> Shown:
    """Play the Raft paper's Figure 8 in Multi-Paxos, ZAB and Raft, a row for each.

    The reader picks one of four steps with a slider. Each of the first three ends just
    before a leader crashes. The protocols begin to differ in step 3.
    """
    step = panel.slider("step", tr("Step"), range(1, 5), start=3)
    multi_paxos_run = performed("multi-paxos/old-entry-new-ballot")
    zab_run = performed("zab/figure-eight")
    raft_lines = _script_lines(FIGURE_EIGHT)
    raft_run = played("raft", "clients=0, commands=0, no_op=no", raft_lines)
    # Each run comes with the addresses of the servers that the columns call A, B and C.
    runs = {
        "Multi-Paxos": (multi_paxos_run, ("s1", "s2", "s3")),
        "ZAB": (zab_run, ("n3", "n2", "n1")),
        "Raft": (raft_run, ("s1", "s2", "s3")),
    }

    cells = {}
    for protocol, (run, addresses) in runs.items():
        world = _ends_of_steps(run)[step - 1]
        for letter, address in zip("ABC", addresses, strict=True):
            cells[protocol, letter] = _server_cell(protocol, world, address)
    columns = {letter: Column(Chip(letter, "grey")) for letter in "ABC"}
    grid = Grid(tuple(runs), columns, cells, title=tr("server"))
    return Shown(Board(badges={}, body=grid), _figure_eight_sentence(step))


def _ends_of_steps(run: Performance) -> list[World]:
    """The world after each of the figure's four steps.

    The first three end just before a leader crashes, and the last ends with the run.
    """
    worlds = [
        run.trace[position - 1].world
        for position, step in enumerate(run.trace)
        if isinstance(step.choice, Crash)
    ]
    return [*worlds, run.end]


def _server_cell(protocol: str, world: World, address: str) -> Chip:
    """A server's entry, marked if the server leads or is down."""
    server = remembered(world)[address]
    is_up = address in world.processes
    text, is_applied = first_entry(protocol, server)
    if server.leads:
        mark = "★ "
    elif is_up:
        mark = ""
    else:
        mark = "✗ "
    look: Look = "solid" if is_applied and is_up else "hollow"
    words = [tr("leader")] if server.leads else []
    if look == "solid":
        words.append(tr("applied"))
    label = tr(", ").join(words) if is_up else tr("crashed")
    return Chip(mark + (text or "–"), tone_of(text), look, label=label)


def _figure_eight_sentence(step: int) -> str:
    sentences = (
        tr("A is the leader, and only its own disk has red. Then it crashes."),
        tr(
            "B becomes the leader with C's support, and only its own "
            "disk has blue. Then it crashes."
        ),
        tr(
            "A is back. Multi-Paxos commits red, and Raft only copies it. "
            "In ZAB, C wins and red is dropped."
        ),
        tr(
            "That leader has crashed, and B is back. "
            "Multi-Paxos has kept red, Raft blue, and ZAB neither."
        ),
    )
    return sentences[step - 1]
