"""Real servers that record their requests. As a program, it records the example of the chapter and its lecture anew:

python -m tests.zookeeper.teaching.requests.recorded
"""

import asyncio
import json
import time
from collections import Counter
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

from kazoo.client import KazooClient

from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from consensus_lab.zookeeper.teaching.requests import telling
from consensus_lab.zookeeper.teaching.requests.journeys import EXAMPLE, FILE, RecordedRequests

PATIENCE = 60  # seconds


def until(look, is_wanted=bool, describe=repr):
    """The first result of `look` that is wanted. Other processes offer no event to wait for."""
    deadline = time.monotonic() + PATIENCE
    while not is_wanted(found := look()):
        assert time.monotonic() < deadline, f"it did not happen, and this was seen last:\n{describe(found)}"
        time.sleep(0.05)
    return found


def roles(ensemble):
    """The servers that run, once all of them serve: the followers first, and the leader last."""

    def look():
        return {sid: asyncio.run(server.look()) for sid, server in ensemble.servers.items() if server.runs}

    def do_all_serve(found):
        return found and {*found.values()} <= {"leader", "follower", "standalone"}

    found = until(look, do_all_serve)
    return sorted(found, key=found.get)


@contextmanager
def recording(folder, size=3, options=(), kind=LocalEnsemble, *, for_the_board=False):
    ensemble = kind(folder, size, options=options, follows_requests=True, records=for_the_board)
    ensemble.prepare()
    ensemble.start()
    try:
        yield ensemble
    finally:
        ensemble.kill()
        ensemble.layout.close()


@contextmanager
def client(ensemble, sid, **options):
    zk = KazooClient(f"127.0.0.1:{ensemble.servers[sid].port}", timeout=30, **options)
    zk.start(PATIENCE)
    try:
        yield zk
    finally:
        zk.stop()
        zk.close()


def followed(folder, title, whole=lambda life: life.first("reply")):
    """The last request with this title, as soon as it is `whole`."""

    def look():
        found = [each for each in RecordedRequests(folder).open().all if telling.title(each.life) == title]
        return found[-1] if found else None

    def describe(request):
        return account_of(request.life) if request else f"no request with the title {title!r}"

    return until(look, lambda request: request and whole(request.life), describe)


def account_of(life):
    return "\n".join([telling.title(life), *(telling.sentence(life, step) for step in life.steps)])


def kinds(life, kind):
    return [step for step in life.steps if step.kind == kind]


def has_all_acks(life):
    """Whether the leader has received the ACKs of three servers. An ACK before the commit is a step of the kind ask."""
    late_acks = [step for step in kinds(life, "hear") if step.name == "ACK"]
    return len(kinds(life, "ask")) + len(late_acks) == 3


def has_ended(life):
    """Whether three servers have nothing more to do for a write that fires a watch.

    The files are read one after the other, so a step in one file doesn't prove that its cause in another was read.
    """
    counts = Counter((step.kind, step.name) for step in life.steps)
    has_messages = counts["send", "ACK"] == counts["hear", "COMMIT"] == 2 and has_all_acks(life)
    return has_messages and len(kinds(life, "change")) == 3 and life.first("fire") and life.first("reply")


def watch_pizza(ensemble, watcher):
    """Also wait for the ACKs of earlier writes. The leader would handle one of those and the next ACK as a batch."""
    watcher.sync("/")
    watcher.exists("/pizza", watch=lambda event: None)

    def last_write():
        return max((each.life for each in RecordedRequests(ensemble.folder).open().all), key=lambda life: life.zxid)

    until(last_write, has_all_acks, account_of)


def create_pizza(ensemble, writer, watcher):
    watch_pizza(ensemble, watcher)
    writer.create("/pizza", b"hot")
    return followed(ensemble.folder, "create /pizza", has_ended)


def keep_only(life, folder):
    """Copy the lines of one request, without the source of the functions: that would soon be outdated."""
    for server in life.servers:
        lines = [json.loads(line) for line in (folder / f"server{server}" / FILE).read_text().splitlines()]
        steps = {(step.kind, step.at) for step in life.steps if step.server == server}
        events = [line for line in lines if (line.get("kind"), line.get("at")) in steps]
        used = {number for event in events for number in event["code"]}
        codes = [line | {"source": ""} for line in lines if "source" in line and line["code"] in used]
        text = "".join(f"{json.dumps(line, separators=(',', ':'))}\n" for line in (lines[0], *codes, *events))
        (EXAMPLE / f"server{server}").mkdir(parents=True, exist_ok=True)
        (EXAMPLE / f"server{server}" / FILE).write_bytes(text.encode())


def main(tries=30):
    """Keep the quickest of some tries, which other programs have disturbed the least."""
    with TemporaryDirectory() as folder, recording(Path(folder)) as ensemble:
        first, second, _ = roles(ensemble)
        with client(ensemble, first) as writer, client(ensemble, second) as watcher:
            lives = []
            for _ in range(tries):
                lives.append(create_pizza(ensemble, writer, watcher).life)
                writer.delete("/pizza")
        keep_only(min(lives, key=lambda life: life.steps[-1].at - life.steps[0].at), Path(folder))


if __name__ == "__main__":
    main()
