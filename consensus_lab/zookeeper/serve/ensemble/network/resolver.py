"""Looks up the addresses of names, and the names of addresses, without holding up the server.

The system's resolver blocks, for half a minute if DNS is down, and cannot be interrupted. The event loop would ask it
in one of a few threads, which also read logs for learners, and which the process waits for at its end. So each question
gets a thread of its own that nobody waits for, and all who have the same question share it.

No answer is used twice: a member that returns under its name with a new address is found by the next call.
"""

from __future__ import annotations

import asyncio
import socket
import threading
from collections.abc import Callable
from contextlib import suppress
from ipaddress import ip_address
from typing import Any

ANSWER_WITHIN = 5.0  # seconds
KEPT = 30.0  # seconds that a late answer waits for somebody to ask again
MOST_QUESTIONS = 64  # at one time


class Resolver:
    """Asks the system's resolver. All methods raise OSError with the reason."""

    def __init__(self) -> None:
        self._asked: dict[tuple[Any, ...], asyncio.Future[Any]] = {}

    async def addresses(self, host: str) -> list[str]:
        """Return the IP addresses of a host, in the order in which to try them."""
        if is_address(host):
            return [host]
        found = await self._ask(socket.getaddrinfo, host, None, socket.AF_UNSPEC, socket.SOCK_STREAM)
        return list(dict.fromkeys(f"{at[0]}%{at[3]}" if any(at[3:]) else at[0] for *_, at in found))  # fe80::1%2

    async def name(self, address: str) -> str:
        """Return the name that reverse DNS has for an address."""
        name, _ = await self._ask(socket.getnameinfo, (address, 0), socket.NI_NAMEREQD)
        return str(name)

    async def _ask(self, function: Callable[..., Any], *arguments: Any) -> Any:
        question = function, *arguments
        answer = self._asked.get(question) or self._begin(question)
        await asyncio.wait([answer], timeout=ANSWER_WITHIN)
        if not answer.done():
            raise TimeoutError(f"the resolver does not answer within {ANSWER_WITHIN:g} s")
        self._forget(question, answer)
        if isinstance(answer.result(), OSError):
            raise answer.result()
        return answer.result()

    def _begin(self, question: tuple[Any, ...]) -> asyncio.Future[Any]:
        if len(self._asked) >= MOST_QUESTIONS:
            answered = next((old for old, answer in self._asked.items() if answer.done()), None)
            if answered is None:
                raise OSError(f"the resolver has not answered {MOST_QUESTIONS} earlier questions")
            del self._asked[answered]  # a late answer, for which nobody may ever come back
        loop = asyncio.get_running_loop()
        self._asked[question] = answer = loop.create_future()
        answer.add_done_callback(lambda _: loop.call_later(KEPT, self._forget, question, answer))

        def look_up() -> None:
            try:
                found = question[0](*question[1:])
            except OSError as error:
                found = error
            except (ValueError, TypeError):  # such as a name with two dots in a row
                found = OSError("it is not a valid host name")
            with suppress(RuntimeError):  # the server has ended meanwhile
                loop.call_soon_threadsafe(answer.set_result, found)

        threading.Thread(target=look_up, name="resolver", daemon=True).start()
        return answer

    def _forget(self, question: tuple[Any, ...], answer: asyncio.Future[Any]) -> None:
        if self._asked.get(question) is answer:
            del self._asked[question]


def is_address(host: str) -> bool:
    """Return whether a host is given by its IP address, and not by a name."""
    try:
        ip_address(host)
    except ValueError:
        return False
    return True


def plain_address(address: str) -> str:
    """Return an IP address in one spelling. A socket for both IP versions writes 10.0.0.1 as ::ffff:10.0.0.1."""
    parsed = ip_address(address.partition("%")[0])
    return str(getattr(parsed, "ipv4_mapped", None) or parsed)
