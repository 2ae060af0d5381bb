"""Orders in which rival attempts to choose a value can each get part of the way.

Servers agree within 100 ms, and after that little can go wrong. So faults at random
times rarely produce the runs that matter. A script schedules every step instead.

An *attempt* consists of the messages that follow from one proposal or timeout. A script
cannot know what they mean, so it counts *hops*: the first messages arrive at some
servers, then the replies arrive, and so on. Any other message of the attempt stays in
flight, and may arrive when the script resumes that attempt.

The servers form three blocks, called a, m and b. The block m is in the middle: together
with either side, it is a bare majority. The hops "am a m" mean that the first messages
reach a and m, that the replies reach a, and that whatever a sends then reaches only m.
In Paxos, a would have its promises, and m would have voted. After "...", the last hop
is repeated until a server decides or the attempt dies down.
"""

from typing import NamedTuple

from consensus_lab.check.fuzz.plots import Director


class Begin(NamedTuple):
    """A server of this block begins a new attempt."""

    block: str
    hops: str


class Resume(NamedTuple):
    """The messages that an earlier `Begin` has left in flight go on."""

    number: int  # 1 for the script's first attempt
    hops: str


class Restart(NamedTuple):
    """The servers of these blocks crash and restart, if the stage has crashes."""

    blocks: str


Move = Begin | Resume | Restart
Script = tuple[Move, ...]


def _zigzag(starter: str, hears_first_votes: bool, last_voters: str) -> Script:
    """The sides get minorities of votes in turn, so one value has votes in two
    attempts, and the other value in the attempt between them.
    """
    first_hops = f"am {starter} a {starter if hears_first_votes else ''}"
    return (
        Begin(starter, first_hops),
        Begin("b", "bm b b"),
        Begin(starter, f"am {starter} {last_voters} {starter}"),
        Resume(1, starter),
        Begin("b", "ab ..."),
    )


KNOWN_DANGERS: tuple[Script, ...] = (
    # A proposal arrives after a rival has finished.
    (Begin("a", "am a"), Begin("b", "bm ..."), Resume(1, "am ...")),
    # Both rivals have a majority behind them before either proposes.
    (
        Begin("a", "am a"),
        Begin("b", "bm b"),
        Restart("m"),
        Resume(1, "am ..."),
        Resume(2, "bm ..."),
    ),
    # A proposer's last reply arrives when it has already supported its rival.
    (Begin("a", "am"), Begin("b", "ab ..."), Resume(1, "a am ...")),
    (Begin("a", "am"), Begin("b", "ab b"), Resume(1, "a am ..."), Resume(2, "bm ...")),
    # A server votes in an attempt whose beginning it has missed, and then gets an older
    # proposal.
    (
        Begin("a", "am a"),
        Begin("b", "ab b bm ..."),
        Restart("m"),
        Resume(1, "m"),
        Begin("a", "am ..."),
    ),
    # A value is chosen, and its proposer is the last to find out.
    (Begin("a", "am a am"), Restart("m"), Begin("b", "bm ..."), Resume(1, "am ...")),
    # An old vote remains beside the chosen value.
    (Begin("a", "am a a"), Begin("b", "bm ..."), Begin("a", "am ...")),
    (Begin("a", "am a a"), Begin("b", "bm ..."), Restart("am"), Begin("m", "am ...")),
    (Begin("a", "am a a"), Begin("b", "bm ..."), Begin("a", "a"), Begin("m", "am ...")),
    # The replies to one attempt arrive during the same server's next attempt.
    (Begin("a", "am"), Begin("b", "bm ..."), Begin("a", "a"), Resume(1, "a am ...")),
    (Begin("a", "m a"), Begin("b", "bm ..."), Begin("a", "a a am ...")),
    # A further reply arrives after the proposal has been sent.
    (Begin("a", "am a a"), Begin("b", "bm b m b"), Resume(2, "a b ab ...")),
    # A proposer restarts, and tries again with another value.
    (Begin("a", "mb a m"), Restart("a"), Begin("a", "ab ..."), Begin("m", "mb ...")),
    (Begin("a", "am a m"), Restart("a"), Begin("a", "ab ..."), Begin("m", "mb ...")),
    (Begin("a", "mb a m"), Restart("a"), Begin("a", ""), Resume(1, "a ab ...")),
    _zigzag("a", hears_first_votes=True, last_voters="m"),
    _zigzag("a", hears_first_votes=False, last_voters="m"),
    _zigzag("m", hears_first_votes=True, last_voters="m"),
    _zigzag("m", hears_first_votes=False, last_voters="m"),
    _zigzag("a", hears_first_votes=False, last_voters="am"),
    _zigzag("m", hears_first_votes=False, last_voters="am"),
)
"""The runs that make the rules of Paxos and Raft necessary."""

BLOCKS = ("a", "m", "b")
PAIRS = ("am", "mb", "ab")


def random_script(world: Director) -> Script:
    """Draw a known danger, perhaps with a change, or else a script of random moves.

    The random moves serve designs whose attempts take other numbers of hops.
    """
    kind = world.one_of("known", "known", "changed", "random", "random")
    script = [] if kind == "random" else list(world.one_of(*KNOWN_DANGERS))
    further_moves = {"known": 0, "changed": 1, "random": world.one_of(2, 3, 3, 4, 5)}
    for _ in range(further_moves[kind]):
        place = world.run.below(len(script) + 1)
        script.insert(place, _random_move(world))
    return tuple(script)


def _random_move(world: Director) -> Move:
    block = world.one_of(*BLOCKS)
    pairs = [pair for pair in PAIRS if block in pair]
    pair = world.one_of(*pairs)
    hops = []
    for _ in range(world.one_of(0, 1, 2, 2, 2, 3, 3, 4)):
        hops.append(pair)
        pair = world.one_of(pair, pair, *pairs)
    minority = world.one_of(*BLOCKS)
    hops.append(
        world.one_of(minority, minority, f"{minority} {block}", "", f"{pair} ...")
    )
    if world.one_of(True, False, False, False):
        return Resume(world.one_of(1, 1, 2), " ".join(hops))
    return Begin(block, " ".join(hops))
