"""Read a choice from text, in a given world: ``deliver c -> p1 VoteRequest(T1)``, ``crash p1 torn``.

A message may be written in full or in a short form (`kernel.notation`), if only one message there fits it. So traces
and scenarios survive a change of a message's fields. Of several that fit, ``oldest Vote`` and ``newest Vote`` name one.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable
from dataclasses import is_dataclass
from typing import Any

from consensus_lab.kernel import Links
from consensus_lab.kernel.message import Address, unchanging
from consensus_lab.kernel.notation import Vocabulary, means, parse, render, same_values, vocabulary
from consensus_lab.sim import faults
from consensus_lab.sim.choice import Choice, Impossible
from consensus_lab.sim.moves import Deliver, Fire, Heard, Recorded, StartHeartbeats, Submit, Sync, not_running
from consensus_lab.sim.request_reading import request_reader
from consensus_lab.sim.world import World

OF_ENVELOPE = {kind.verb: kind for kind in (Deliver, faults.Drop, faults.Duplicate, faults.Delay)}
OF_NODE = {kind.verb: kind for kind in (faults.Recover, faults.Pause, faults.Resume, faults.Wipe)}
OF_LINK = {kind.verb: kind for kind in (faults.Cut, faults.Heal, faults.Reset)}

USAGE = {
    **{verb: f"{verb} FROM -> TO MESSAGE" for verb in OF_ENVELOPE},
    **{verb: f"{verb} NODE" for verb in OF_NODE},
    **{verb: f"{verb} FROM -> TO" for verb in OF_LINK},
    "heal": "heal FROM -> TO, or heal all",
    "fire": "fire NODE TIMER",
    "submit": "submit NODE REQUEST",
    "crash": "crash NODE [keeping COUNT] [torn] [reaching NODE ..., or nobody]",
    "sync": "sync NODE [only COUNT]",
    "partition": "partition NODE ... | NODE ... [| ...]",
    "start": "start heartbeats",
}
ENDPOINTS = re.compile(r"(\S+)\s*->\s*(\S+)\s*(.*)")
IN_FLIGHT = "in flight there"
BY_AGE = re.compile(r"(oldest|newest)\s+(.+)")
RECORDED = re.compile(r"(?:deliver (\S+) ->|fire) (\S+) recorded (.+)|stop (\S+)|recover (\S+) without ([0-9]{1,9})")
"""The choices that only the traces of real servers have."""
SYNC = re.compile(r"(\S+)(?:\s+only\s+([1-9][0-9]{0,8}))?")
CRASH = re.compile(r"(\S+)(?:\s+keeping\s+([0-9]{1,9}))?(\s+torn)?(?:\s+reaching\s+(.+))?")


class BadChoice(ValueError):
    """This text is not a choice. The message shows how one is written."""


def read_choice(text: str, world: World, words: Vocabulary | None = None, *, by_name: bool = False) -> Choice:
    """The choice that `text` names in `world`.

    Raises BadChoice if the text is not a choice, and Impossible if it cannot be taken in this world. `words` are the
    messages that a client may submit beyond those of the cast. `by_name`: a message written in full may stand for the
    only one of its name, as in the replay of a trace after the fields of the message have changed.
    """
    choice = _Reader(world, words, by_name).read(text)
    if choice is None:
        how = USAGE.get(next(iter(text.split()), ""))
        expected = f"it is written '{how}'" if how else f"a choice begins with one of {', '.join(sorted(USAGE))}"
        raise BadChoice(f"cannot read {text.strip()!r}: {expected}")
    reason = world.refusal(choice)
    if reason is not None:
        raise Impossible(choice, reason, world.moves())
    return choice


class _Reader:
    """Reads choices in one world. Each method returns None if the text is not a choice of its kind."""

    def __init__(self, world: World, words: Vocabulary | None, by_name: bool) -> None:
        self.world = world
        self.words = words
        self.by_name = by_name

    def read(self, text: str) -> Choice | None:
        verb, _, rest = text.strip().partition(" ")
        rest = rest.strip()
        if found := RECORDED.fullmatch(text.strip()):
            return self.recorded(*found.groups())
        if verb in OF_ENVELOPE:
            return self.of_envelope(verb, rest)
        if verb in ("fire", "submit"):
            node, _, wanted = rest.partition(" ")
            if wanted and node not in self.world.machines:
                raise Impossible(text.strip(), str(not_running(self.world, node)), self.world.moves())
            return (self.fire if verb == "fire" else self.submit)(node, wanted) if wanted else None
        return _without_message(verb, rest)

    def recorded(self, sender: str, to: str, wanted: str, stopped: str, started: str, without: str) -> Choice | None:
        if stopped or started:
            return faults.Stop(stopped) if stopped else faults.Recover(started, int(without))
        if (process := self.world.cast.processes.get(to)) is None:
            return None
        message = _request(wanted, {**vocabulary(sys.modules[type(process).__module__]), **(self.words or {})})
        return Heard(sender, to, message) if sender else Recorded(to, message)

    def of_envelope(self, verb: str, rest: str) -> Choice | None:
        found = ENDPOINTS.fullmatch(rest)
        if found is None or not found[3]:
            return None
        sender, to, wanted = found.groups()
        on_link = [envelope.message for envelope in self.world.network.on((sender, to))]
        if aged := BY_AGE.fullmatch(wanted):
            wanted = aged[2]
            fitting = [message for message in on_link if means(wanted, message)]
            on_link = fitting[:1] if aged[1] == "oldest" else fitting[-1:]
        elif self.world.network.links is Links.FIFO:
            on_link = self.matching(on_link, wanted)[:1]  # of several with this name only the oldest can be meant
        return OF_ENVELOPE[verb](sender, to, self.one_of(on_link, wanted, f"{verb} {rest}", IN_FLIGHT))

    def fire(self, node: Address, wanted: str) -> Choice:
        timers = [armed.timer for armed in self.world.machines[node].timers]
        return Fire(node, self.one_of(timers, wanted, f"fire {node} {wanted}", f"running at {node}"))

    def submit(self, node: Address, wanted: str) -> Choice:
        listed = [request for to, request in self.world.requests if to == node]
        if self.words is not None and not any(means(wanted, request) for request in listed):
            try:
                return Submit(node, self.unlisted_request(node, wanted, self.words))
            except BadChoice:  # its fields may have changed: then its name is enough
                if not self.matching(listed, wanted):
                    raise
        return Submit(node, self.one_of(listed, wanted, f"submit {node} {wanted}", f"to be submitted to {node}"))

    def unlisted_request(self, node: Address, wanted: str, words: Vocabulary) -> Any:
        """A request that the cast does not list. Only a service makes those whose classes `words` may lack."""
        if self.world.cast.service is None:
            return _request(wanted, words)
        reader = request_reader(self.world.cast)
        request = reader.read(node, wanted.strip())
        return _request(wanted, reader.words_for(node, words)) if request is None else request

    def one_of(self, messages: Iterable[Any], wanted: str, choice: str, where: str) -> Any:
        matching = self.matching(messages, wanted)
        if not matching and self.by_name and wanted.count("(") > 1:  # its fields do not matter, and the trace has them
            choice, wanted = choice.partition("(")[0], wanted.partition("(")[0]
        if not matching:
            raise Impossible(choice, f"no {wanted.strip()} is {where}", self.world.moves())
        if len(matching) > 1:  # a text that is older than a field means the message in which that has its default
            matching = [each for each in matching if same_values(wanted.strip(), render(each), [each])] or matching
        if len(matching) > 1:
            several = ", ".join(map(render, matching))
            hint = "; write 'oldest' or 'newest' before its name" if where == IN_FLIGHT else ""
            raise Impossible(choice, f"more than one is {where}: {several}{hint}", self.world.moves())
        return matching[0]

    def matching(self, messages: Iterable[Any], wanted: str) -> list[Any]:
        """The message with this very text, or else all for which it is a short form. Each distinct one once."""
        distinct = {render(message): message for message in messages}
        if wanted.strip() in distinct:
            return [distinct[wanted.strip()]]
        found = [message for message in distinct.values() if means(wanted, message)]
        name = wanted.strip().partition("(")[0]
        return found or [each for each in distinct.values() if self.by_name and type(each).__name__ == name]


def _request(text: str, words: Vocabulary) -> Any:
    """A message that the cast does not list. Raises BadChoice if the text is no message, or one that could change."""
    try:
        request = unchanging(parse(f"{text}()" if text in words else text, words))
    except (ValueError, TypeError) as error:
        raise BadChoice(str(error)) from None
    if not is_dataclass(request):
        raise BadChoice(f"a client submits a message such as {' or '.join(sorted(words)[:3])}, not {text.strip()}")
    return request


def _without_message(verb: str, rest: str) -> Choice | None:
    """The choices that can be read without looking at the world."""
    if verb in OF_NODE and rest and " " not in rest:
        return OF_NODE[verb](rest)
    if verb in OF_LINK and (found := ENDPOINTS.fullmatch(rest)) and not found[3]:
        return OF_LINK[verb](found[1], found[2])
    if verb == "sync" and (found := SYNC.fullmatch(rest)):
        return Sync(found[1], int(found[2] or 0))
    if verb == "crash" and (found := CRASH.fullmatch(rest)):
        crash = found[1], int(found[2] or 0), bool(found[3])
        if found[4] is None:
            return faults.Crash(*crash)
        reached = () if found[4] == "nobody" else tuple(found[4].replace(",", " ").split())
        return faults.CrashWhileSending(*crash, reached)
    if verb == "partition" and all(sides := tuple(frozenset(side.split()) for side in rest.split("|"))):
        return faults.Partition(sides)
    return {"heal all": faults.HealAll(), "start heartbeats": StartHeartbeats()}.get(f"{verb} {rest}")
