"""Limits connections: per address and in total, and the rate of new sessions.

(Apache: NIOServerCnxnFactory.java, BlueThrottle.java.)
"""

from __future__ import annotations

import logging
import random
from collections import Counter
from collections.abc import Callable

from consensus_lab.zookeeper.serve.configuration.settings import Settings

LOG = logging.getLogger("consensus_lab.serve")
EVERYBODY = ""  # the key for all addresses together


class BlueThrottle:
    """Limits the rate of new sessions by tokens: there are some at first, and more come as time passes.

    If the number of tokens is not set, there is no limit. With a freeze time, some clients are refused at random even
    while there are tokens, so that the server does not accept all clients up to the last token and none after it. Once
    per freeze time the probability changes: it rises if all tokens are used, and falls if enough are left. (Feng et
    al.: BLUE, a new class of active queue management algorithms.) Times are ms on a monotonic clock.
    """

    def __init__(self, settings: Settings, now: int, draw: Callable[[], float] = random.random) -> None:
        weighed = max(settings.throttle_global_weight, settings.throttle_local_weight)
        weight = weighed if settings.throttle_weighed else 1
        self.most = settings.throttle_tokens * weight
        self.tokens = self.most
        self.drop = 0.0  # the probability that a client is refused
        self._fill_count = settings.throttle_fill_count * weight
        self._weight = weight
        self._settings = settings
        self._draw = draw
        self._filled = self._frozen = now

    @property
    def deficit(self) -> int:
        """The number of used tokens."""
        return self.most - self.tokens

    def need(self, session_id: int) -> int:
        """The number of tokens that a client needs: a new session (id 0) and an old one have different weights."""
        if session_id and self._settings.throttle_weighed:
            return max(self._settings.throttle_renew_weight, self._settings.throttle_local_weight)
        return self._weight

    def admit(self, need: int, now: int) -> bool:
        """Return whether a client may open its session.

        It may if there are enough tokens and the random refusal does not hit it.
        """
        if not self.most:
            return True
        self._fill(now)
        if (self._settings.throttle_freeze_time != -1 and not self._spares(now)) or self.tokens < need:
            return False
        self.tokens -= need
        return True

    def _fill(self, now: int) -> None:
        passed, time = now - self._filled, self._settings.throttle_fill_time
        if passed > time:
            self.tokens = min(self.tokens + passed * self._fill_count // time, self.most)
            self._filled = now

    def _spares(self, now: int) -> bool:
        """Return whether the random refusal lets this client pass."""
        settings = self._settings
        if now - self._frozen > settings.throttle_freeze_time:
            if not self.tokens:
                self.drop = min(self.drop + settings.throttle_drop_increase, 1.0)
            elif self.deficit <= round(self.most * settings.throttle_decrease_ratio):
                self.drop = max(self.drop - settings.throttle_drop_decrease, 0.0)
            self._frozen = now
        return self._draw() >= self.drop


class Admission:
    """Counts connections by address. A limit of 0 or less means no limit.

    The log gets one line per refused address; the next one comes only after that address has closed all its
    connections.
    """

    def __init__(self, per_address: int, in_all: int) -> None:
        self.per_address = per_address
        self._in_all = in_all
        self._by_address: Counter[str] = Counter()
        self._reported: set[str] = set()

    def admit(self, address: str) -> bool:
        """Return whether one more connection from this address is allowed. If so, count it until `leave`."""
        if 0 < self._in_all <= self._by_address.total():
            self._tell(EVERYBODY, address, f"there are {self._in_all} connections, and maxCnxns")
            return False
        if 0 < self.per_address <= self._by_address[address]:
            self._tell(address, address, f"it has {self.per_address} connections, and maxClientCnxns")
            return False
        self._by_address[address] += 1
        return True

    def leave(self, address: str) -> None:
        self._by_address[address] -= 1
        if not self._by_address[address]:
            del self._by_address[address]
            self._reported -= {address, EVERYBODY}

    def _tell(self, concerned: str, address: str, reason: str) -> None:
        if concerned not in self._reported:
            self._reported.add(concerned)
            LOG.warning("network: connection from %s refused: %s does not allow more", address, reason)
