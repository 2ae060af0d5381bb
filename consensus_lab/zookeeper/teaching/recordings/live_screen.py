"""Opens the screen on real servers, for `play --attach` and `zk show`. The screen itself knows nothing of ZooKeeper."""

import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from consensus_lab import tui
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.teaching.recordings.feed import Feed, Window
from consensus_lab.zookeeper.teaching.recordings.following import newest_ensemble
from consensus_lab.zookeeper.teaching.recordings.log_following import follow
from consensus_lab.zookeeper.teaching.requests.journeys import RecordedRequests

if TYPE_CHECKING:  # `tui.follow` must be the first to import Textual
    from consensus_lab.tui.live.run import Servers

FETCHES_BEFORE_OPENING = 10
"""These reach the present of an ensemble that has had little to do. With a busy one, the board catches up later."""
MOST_REQUEST_EVENTS = 3_000
"""The key f lists the requests in so many events of each server. Reading all of them would take seconds."""
LEAST_REQUEST_AGE = 0.5
"""The seconds after which f lists a request. Under load, the newest ones would always be in the middle of their way."""
THREAD_TURN = 0.001
"""The seconds for which the feed's thread may keep the screen's waiting. Python's default is five times as long, and
a key has to wait several times before the screen can claim the right of way.
"""


def attach(folder: Path | None, view: str) -> None:
    """Follow the ensemble with this folder, or else the newest one on this machine."""
    show_ensemble(folder or newest_ensemble(), tr("A running ensemble"), view)


def recent_requests(folder: Path) -> RecordedRequests:
    """The requests that the key f lists for the ensemble with this folder."""
    return RecordedRequests(folder, most_events=MOST_REQUEST_EVENTS, least_age=LEAST_REQUEST_AGE)


def show_ensemble(
    folder: Path, title: str, view: str = "board", real: Servers | None = None, classes: Sequence[type] | None = None
) -> None:
    """Open the screen on the ensemble with this folder. With `real`, the viewer can also control its servers.

    `classes` have the user's rules for the election and ZAB, if the caller has started the servers and so knows them.
    """
    followed = follow(folder, classes)
    followed.awaits_restarts = real is not None
    feed = Feed(followed)
    for _ in range(FETCHES_BEFORE_OPENING):
        feed.fetch()
    has_requests = real is not None or any(folder.glob("server*/requests.jsonl"))
    requests = recent_requests(folder) if has_requests else None
    sys.setswitchinterval(THREAD_TURN)
    with feed:
        tui.follow(Window(feed, title), requests, followed.warnings, view=view, real=real)
