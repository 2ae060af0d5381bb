"""After any sequence of faults and writes on real servers, the live board shows what `srvr` of each server says.

With `--soak` there are 200 sequences on the library's ZAB, and 10 on a log. `-rP` prints how often track was lost.
"""

import asyncio
import re
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from random import Random

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NodeExistsError
from kazoo.retry import KazooRetry
from kazoo.security import OPEN_ACL_UNSAFE

from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.kernel.trace import header_for
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.zookeeper.serve.local_ensemble import LIMITS, LocalEnsemble
from consensus_lab.zookeeper.serve.on_log.ensemble import LogEnsemble
from consensus_lab.zookeeper.teaching.recordings.log_following import follow
from consensus_lab.zookeeper.teaching.recordings.merging import merge
from consensus_lab.zookeeper.teaching.recordings.recording import read_recordings
from consensus_lab.zookeeper.teaching.recordings.znodes import MOST_FOUND
from tests.patience import PATIENCE, until
from tests.zookeeper.teaching.requests.recorded import followed

pytestmark = pytest.mark.long

FAULTS = ("kill", "kill", "stop", "pause", "pause", "partition", "partition", "start", "start", "heal")
WORDS = {"ended": "down", "look": "looking", "lead": "leader", "follow": "follower", "observ": "observer"}
"""What the words on a card mean. Any others, such as "lost track", equal nothing that a server says."""
SESSION = 4.0  # seconds: the longest timeout of these servers. initLimit and syncLimit together are 3


class Quick(LocalEnsemble):
    settings = ("tickTime=200", *LIMITS)


def srvr(port: int) -> tuple[str, int | None]:
    """The role and the last zxid that a server tells a client."""
    reply = ""
    with suppress(OSError), socket.create_connection(("127.0.0.1", port), PATIENCE) as asking:
        asking.sendall(b"srvr")
        reply = asking.makefile().read()
    found = re.search(r"Zxid: (0x\w+)\nMode: (\w+)", reply)
    return (found[2], int(found[1], 16)) if found else ("looking" if reply else "starting", None)


class Watched:
    """An ensemble, a client at each server, and the board that follows them."""

    def __init__(self, ensemble: LocalEnsemble, ending: ExitStack) -> None:
        self.ensemble, self.servers = ensemble, ensemble.servers
        ensemble.prepare()
        ending.callback(ensemble.layout.close)
        ending.callback(ensemble.kill)
        ensemble.start()
        until(self.all_serve)
        self.clients = [ending.enter_context(client(server.port)) for server in self.servers.values()]
        self.followed = follow(ensemble.folder)
        self.deck = Deck(self.followed.start, (), StoryNarration(boards=self.followed.boards))

    def told(self) -> list[tuple[str, int | None]]:
        """What each server says of itself."""
        return [
            ("down", None) if not it.runs else ("paused", None) if it.paused else srvr(it.port)
            for it in self.servers.values()
        ]

    def all_serve(self) -> bool:
        told = self.told()
        return all(zxid is not None for _, zxid in told) and [role for role, _ in told].count("leader") == 1

    def shown(self) -> list[tuple[str, int | None]]:
        """The same from the board: its picture, and the processes of which it is drawn."""
        self.deck.extend(self.followed.news())
        scene, world = self.deck.scene(self.deck.last), self.deck.world(self.deck.last)
        shown: list[tuple[str, int | None]] = []
        for card in scene.cards:
            text, process = card.badge.text, world.processes.get(card.name)
            role = next((role for word, role in WORDS.items() if word in text), text)
            if card.status != "up":
                shown.append((card.status, None))
            elif role in ("leader", "follower", "observer"):
                zxid = process.zxid if hasattr(process, "mode") else process.history.last_processed
                shown.append((role, zxid if isinstance(zxid, int) else zxid.epoch << 32 | zxid.counter))
            else:
                shown.append((role, None))
        assert not scene.alarm
        return shown

    def check(self) -> None:
        """The board lags a little, and the servers may still be busy, so wait until both say the same."""
        try:
            until(lambda: self.shown() == self.told())
        except AssertionError:
            pytest.fail(f"the board shows {self.shown()}, but the servers say {self.told()}")

    def trees(self) -> tuple[dict, dict]:
        """What is written beside each znode on the board, and what should be, by the tree of a server."""
        self.deck.extend(self.followed.news())
        items, zk, real = self.deck.scene(self.deck.last).board.beside.items, self.clients[0], {}
        zk.sync("/")
        paths = [f"/{name}" for name in zk.get_children("/") if name != "zookeeper"]
        for path in paths:
            data, stat = zk.get(path)
            paths += [f"{path}/{name}" for name in zk.get_children(path)] if stat.numChildren else []
            words = repr(data.decode()) * bool(data), f"v{stat.version}" * bool(stat.version)
            real[path] = [*filter(None, words), *["ephemeral"] * (stat.ephemeralOwner > 0)]
        # A deleted znode stays in the picture for one round, struck out, and that round may be the last.
        existing = {path: item for path, item in items.items() if item.chip.look != "gone"}
        drawn = {"/" + "/".join(path[1:]): item for path, item in existing.items() if path[1:]}
        return {path: item.detail.split() for path, item in drawn.items()}, real

    def check_tree(self) -> None:
        def agree() -> bool:
            with suppress(KazooException):
                drawn, real = self.trees()
                return drawn == real or (len(real) > MOST_FOUND and drawn.items() <= real.items())
            return False

        try:
            until(agree)
        except AssertionError:
            drawn, real = self.trees()
            assert drawn == real

    def obey(self, line: str) -> None:
        asyncio.run(self.ensemble.obey(line.split()))

    def write(self, chance: Random) -> list:
        """Begin some writes at each server. Any of them may fail."""
        return [each.create_async("/n", sequence=True) for each in self.clients for _ in range(chance.randrange(4))]

    def outlast_every_timeout(self, sid: int) -> None:
        """Pause a server until the others have ended a session of its own, which has the longest timeout."""
        mine, other = self.clients[sid - 1], self.clients[sid % len(self.clients)]
        path = mine.retry(mine.create, "/held", ephemeral=True, sequence=True)
        self.obey(f"pause {sid}")
        until(lambda: other.retry(lambda: other.sync("/") and not other.exists(path)))

    def play(self, chance: Random, has_long_pause: bool) -> None:
        """One sequence. Half of its faults hit the leader, and half come before the last one has had its effects."""
        for number in range(chance.randint(2, 5)):
            leaders = [sid for sid, (role, _) in enumerate(self.told(), 1) if role == "leader"]
            sid = chance.choice(leaders if leaders and chance.random() < 0.5 else [*self.servers])
            writes, fault = self.write(chance), chance.choice(FAULTS)
            if writes and len(leaders) == 1 and self.all_serve():
                chance.choice(writes).wait(SESSION)  # so that the fault strikes in the middle of the others
            if has_long_pause and number == 0:
                self.outlast_every_timeout(sid)
            else:
                self.obey("heal" if fault == "heal" else f"{fault} {sid}")
            if chance.random() < 0.5:
                self.check()
        self.check()
        for line in chance.sample(["heal", *(f"start {sid}" for sid in self.servers)], len(self.servers) + 1):
            self.write(chance)
            self.obey(line)
        for each in self.clients:
            each.retry(each.create, "/n", sequence=True)
        until(self.all_serve)
        self.check()
        if not isinstance(self.ensemble, LogEnsemble):  # its board has only the newest znodes
            self.check_tree()


@contextmanager
def client(port: int) -> Iterator[KazooClient]:
    again = {"max_tries": -1, "delay": 0.05, "max_delay": 0.3, "deadline": PATIENCE}
    found = KazooClient(f"127.0.0.1:{port}", SESSION, connection_retry=KazooRetry(**again), command_retry=again)
    try:
        found.start(PATIENCE)
        yield found
    finally:
        with suppress(KazooException):
            found.stop()
            found.close()


def test_the_drawn_tree_is_the_real_one_after_each_kind_of_transaction(tmp_path: Path) -> None:
    with ExitStack() as ending:
        watched = Watched(Quick(tmp_path, 2, follows_requests=True), ending)
        zk, other = watched.clients
        zk.create("/p/gone", b"a", makepath=True)
        zk.create("/p/n", sequence=True, include_data=True)
        other.create("/p/mine", ephemeral=True)
        for version in (0, 9):  # the second multi is refused, and so are all of its parts
            multi = zk.transaction()
            multi.create(f"/m{version}", b"a")
            multi.set_data("/p/mine", b"set")
            multi.delete("/m0" if version else "/p/gone")
            multi.check("/p", version)
            multi.create(f"/after{version}")
            multi.commit()
        zk.set_acls("/p", OPEN_ACL_UNSAFE)
        with pytest.raises(NodeExistsError):
            zk.create("/p", b"again")
        zk.set("/p", b"last")
        watched.check_tree()
        other.stop()
        watched.check_tree()
        recordings = read_recordings(server.recording for server in watched.servers.values())
        outcomes = [entry.facts[3] for entries in recordings.values() for entry in entries if entry.kind == "write"]
        assert {(("rejected", "", error, 0),) for error in ("NONODE", "BADVERSION", "NODEEXISTS")} <= set(outcomes)
        refused = followed(tmp_path, "multi /m9")
        assert refused.listed().cells[4] == "BADVERSION"
        assert followed(tmp_path, "multi /m0").listed().cells[4] == "OK"
        on_disk = " ".join(chip.text for chip in refused.record(0))
        assert "asks for a multi that is rejected and changes nothing: BADVERSION in part 4 of 5" in on_disk
        assert "/m9" not in on_disk


@pytest.mark.soak_only(ci_runs="test_so_does_the_board_of_an_ensemble_on_a_log", cases=["batch 0"])
@pytest.mark.parametrize("batch", range(20), ids="batch {}".format)
def test_the_board_equals_srvr_after_any_faults(batch: int, first_seed: int, amount, tmp_path: Path) -> None:
    count = amount(2, soak=10)
    seeds = range(first_seed + batch * count, first_seed + (batch + 1) * count)
    for part in (seeds[: count // 2], seeds[count // 2 :]):  # the second ensemble starts on the data of the first
        with ExitStack() as ending:
            watched = Watched(Quick(tmp_path, 5 if batch % 10 == 9 else 3, observers=batch % 10 == 8), ending)
            for seed in part:
                watched.play(Random(seed), has_long_pause=seed % 4 == first_seed % 4)
        said = [sentence for sentences in watched.followed.captions.values() for sentence in sentences]
        print(f"seeds {part}, {len(watched.deck.steps)} steps, lost track {sum('lost track' in it for it in said)}")
        check_the_whole_run(watched, tmp_path)


def check_the_whole_run(watched: Watched, tmp_path: Path) -> None:
    """No round has shown a violation, and the trace can be replayed."""
    assert not watched.followed.warnings
    assert {watched.deck.scene(at).alarm for at in range(watched.deck.last + 1)} == {""}
    merged = merge(read_recordings(server.recording for server in watched.servers.values()))
    trace = tmp_path / "run.trace"
    trace.write_text(merged.trace.text(header_for(merged.cast), merged.captions), encoding="utf-8")
    replayed = replay(*load_trace(trace))
    assert (replayed.diverged, replayed.change) == (None, None)


@pytest.mark.soak(in_ci=["multi-paxos"], covering="the log whose board test_ensemble_on_a_log.py leaves to the soak")
@pytest.mark.parametrize("log", ["multi-paxos", "raft"])
def test_so_does_the_board_of_an_ensemble_on_a_log(log: str, first_seed: int, amount, tmp_path: Path) -> None:
    with ExitStack() as ending:
        watched = Watched(LogEnsemble(tmp_path, 3, options=[log]), ending)
        for seed in range(first_seed, first_seed + amount(1, soak=10)):
            watched.play(Random(seed), has_long_pause=seed % 4 == first_seed % 4)
