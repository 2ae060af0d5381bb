"""Repeats a function after a lost connection, with growing pauses: kazoo's `KazooRetry`, for asyncio."""

import asyncio
import inspect
import random
import time
from collections.abc import Callable, Iterator, Mapping
from copy import copy
from dataclasses import dataclass
from itertools import count
from typing import Any

from kazoo import exceptions, retry
from kazoo.retry import ForceRetryError, RetryFailedError

from consensus_lab.zookeeper.client.arguments import shown
from consensus_lab.zookeeper.connect.calls import resolve
from consensus_lab.zookeeper.connect.errors import ConfigurationError

INTERRUPT_INTERVAL = 0.1
"""The seconds between two calls of `interrupt` during a pause."""


@dataclass
class KazooRetry:
    """Retries a function as `zk.retry` does: `await KazooRetry(max_tries=5)(zk.get, "/a")`. With -1 or None, it retries
    forever. The pause between attempts starts at `delay` seconds and grows by a factor of `backoff`. Raises
    RetryFailedError if an attempt fails after the attempts are used up or `deadline` seconds have passed. As in kazoo,
    an attempt that is waiting for a server is not interrupted, so wrap the call in `asyncio.timeout` if you need that.
    """

    max_tries: int | None = 1  # With -1 or None, there is no limit.
    delay: float = 0.1  # The first pause, in seconds.
    backoff: float = 2  # The factor by which each pause is longer than the one before.
    max_jitter: float = 0.4  # Pauses vary by this share, so that clients of a lost server do not all return at once.
    max_delay: float = 60.0
    ignore_expire: bool = True  # Whether to try again after SessionExpiredError, too.
    sleep_func: Callable[[float], object] | None = None  # Replaces asyncio.sleep.
    deadline: float | None = None  # The seconds after which no further try begins.
    interrupt: Callable[[], object] | None = None  # If it returns True during a pause, the call ends with an error.

    def copy(self) -> KazooRetry:
        return copy(self)

    def reset(self) -> None:
        """There is nothing to reset: each call counts its own tries, so several tasks can share one object."""

    async def __call__(self, func: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        retryable: tuple[type[Exception], ...]
        retryable = (exceptions.ConnectionLoss, exceptions.OperationTimeoutError, ForceRetryError)
        if self.ignore_expire:
            retryable += (exceptions.SessionExpiredError,)
        pauses = self.pauses()
        while True:
            try:
                return await resolve(func(*args, **kwargs))  # `resolve` awaits the result if that is needed.
            except exceptions.ConnectionClosedError:
                raise  # This is a subclass of SessionExpiredError, but a closed client does not come back.
            except retryable as error:
                try:
                    await self.pause(pauses)
                except RetryFailedError as failure:
                    raise failure from error

    def pauses(self) -> Iterator[float]:
        """Return the seconds to wait after each failure. The iterator raises RetryFailedError after the last try."""
        # A generator starts only at its first `next`, but the deadline counts from this call.
        return self._pauses(start_time=time.monotonic())

    def _pauses(self, start_time: float) -> Iterator[float]:
        """Yield pauses that grow by the factor `backoff` and vary at random, until the tries or the time run out."""
        delay = self.delay
        jitter = max(0.0, min(self.max_jitter, 1.0))
        for tries in count(1):
            if tries == self.max_tries:
                raise RetryFailedError(f"Too many retry attempts: max_tries is {tries}")
            seconds = delay * random.uniform(1 - jitter, 1 + jitter)
            if self.deadline is not None and time.monotonic() + seconds >= start_time + self.deadline:
                raise RetryFailedError(f"Exceeded retry deadline of {self.deadline} s")
            yield seconds
            delay = min(seconds * self.backoff, self.max_delay)

    async def pause(self, pauses: Iterator[float]) -> None:
        """Sleep for the next of these pauses. Raises RetryFailedError if there is none."""
        remaining = next(pauses)
        sleep = self.sleep_func
        if sleep is None or sleep is time.sleep:  # kazoo's default, `time.sleep`, would block the event loop.
            sleep = asyncio.sleep
        while True:
            step = remaining if self.interrupt is None else min(remaining, INTERRUPT_INTERVAL)
            await resolve(sleep(step))
            if self.interrupt is not None and self.interrupt():
                raise retry.InterruptedError
            remaining -= step
            if remaining <= 0:
                return


SETTINGS = tuple(inspect.signature(KazooRetry).parameters)
"""The names of the fields of KazooRetry."""


def retry_from(name: str, given: Any) -> KazooRetry:
    """Convert the value `given` for the client's option `name` to a KazooRetry. It may be a dict, ours, or kazoo's."""
    if isinstance(given, KazooRetry):
        return given
    if isinstance(given, retry.KazooRetry):
        # kazoo's object has the same fields, except that it keeps `ignore_expire` as a list of exceptions.
        settings = {setting: getattr(given, setting) for setting in SETTINGS if setting != "ignore_expire"}
        ignore_expire = exceptions.SessionExpiredError in given.retry_exceptions
        return KazooRetry(**settings, ignore_expire=ignore_expire)
    if not isinstance(given, Mapping) or not given.keys() <= set(SETTINGS):
        raise ConfigurationError(
            f"{name} cannot be {shown(given)}: write a dict such as {{'max_tries': 5, 'delay': 0.1}}, "
            f"with any of {', '.join(SETTINGS)}"
        )
    return KazooRetry(**given)
