"""What a script shows to the learner, and how it words a setback."""

import asyncio
from collections.abc import Sequence
from typing import NamedTuple, Protocol

from consensus_lab.board.slide import Arrow
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.picture import Tone
from consensus_lab.zookeeper.client import ZookeeperError
from consensus_lab.zookeeper.connect import NoServer
from consensus_lab.zookeeper.serve.errors import ServeError
from consensus_lab.zookeeper.serve.local_ensemble import LOOK_EVERY
from consensus_lab.zookeeper.shell.text import refusal
from consensus_lab.zookeeper.teaching.visit.servers import Servers, Setback

SETBACKS = (Setback, ZookeeperError, NoServer, ServeError, BadInput, OSError)
"""The errors with which an experiment on a learner's rules may end."""


class Page(NamedTuple):
    """What the learner reads before the next Enter."""

    sentence: str
    button: str  # what that Enter does
    answer: str = ""  # what the client has got for its request
    read: str = ""  # that request, if it is a read that followed the rounds
    tone: Tone = "ink"
    exchange: Arrow | None = None  # that answer, or the unanswered request, for the picture
    code: str = ""  # lines to copy; the board stays live beside them, so that it shows their effect
    is_setback: bool = False  # then the sentence is plain text, because it may quote a user's error
    notes: Sequence[str] = ()  # further sentences in plain text


class Audience(Protocol):
    """The screen, as the script sees it."""

    def turn_to(self, servers: Servers, title: str) -> None:
        """Draw these servers from now on, below the title of an experiment."""

    def announce(self, activity: str, command: str = "") -> None:
        """Say what is under way, and what one would type at the prompt to do the same."""

    async def tell(self, page: Page) -> None:
        """Play the board up to this moment, show the page, and return when the learner presses Enter."""


async def setback_sentence(servers: Servers, error: Exception) -> str:
    """Say why an experiment has ended early."""
    sentence = translated(str(error))
    if isinstance(error, ZookeeperError):
        sentence = tr("The client's request failed: {error}.", error=refusal(error))
    if isinstance(error, ZookeeperError) or servers.show.failure:
        # A client notices before we do that its server has stopped, and the server's reason is the better one.
        # The same rule may also be stopping a second server just now.
        await servers.states()
        await asyncio.sleep(2 * LOOK_EVERY)
        sentence = servers.show.failure or sentence
    return sentence
