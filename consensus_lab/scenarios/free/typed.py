"""Turns a line that a viewer types into a request for a node, and lists the requests that the menus offer.

A line may be a value for Paxos, ``set x 5`` for a store, or a command of ZooKeeper's shell. Every protocol, even a
user's own, also accepts a message that is written out as in a scenario: ``Propose(pizza)``. Such a message
must be a request that a client could make; see `written_requests.py`.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import fields, is_dataclass, replace
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.notation import Vocabulary, means, render
from consensus_lab.kernel.trace import header_for, write_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.language.typed_text import plain
from consensus_lab.plugins.catalogue import NO_REQUESTS, settings_of, words_of
from consensus_lab.plugins.descriptor import PARTS, descriptor, descriptor_of, expression, placeholders_in
from consensus_lab.scenarios.free.offered import experiments_of
from consensus_lab.scenarios.free.written_requests import texts_for_template, with_declared_types
from consensus_lab.scenarios.progress import reaches
from consensus_lab.scenarios.scenario import Performance, Scenario
from consensus_lab.scenarios.script import TextScript
from consensus_lab.sim import Impossible, Submit, World, WorldStep
from consensus_lab.sim.pickers import Picker, Seeded
from consensus_lab.sim.reading import BadChoice, read_choice
from consensus_lab.sim.trace_files import portable

LONGEST = 200
"""The most characters in a typed line."""
LONGEST_VALUE = 16
"""The most characters in a value, which must fit into a box of the picture."""
READERS: dict[str, Callable[[str], Any]] = {"NUMBER": int, "BYTES": str.encode}
"""How to convert the text that matches a placeholder in a pattern such as ``add KEY NUMBER``. By default it stays."""
MESSAGE = re.compile(r"[A-Z]\w*\(.*")
"""A line that writes out a message, such as ``Propose(pizza)``."""


def submits(steps: Sequence[WorldStep]) -> list[Submit]:
    """The requests that these steps have submitted."""
    return [step.choice for step in steps if isinstance(step.choice, Submit)]


def _forms(cast: Cast) -> Mapping[str, tuple[str, str]]:
    """The short lines that a viewer can type for this protocol, as its descriptor lists them.

    Each key is an example, such as ``set x 5``. Its value is the pattern of such lines, and the template of the
    message.
    """
    return descriptor_of(cast).typed or {}


def examples(cast: Cast) -> tuple[str, ...]:
    """Lines that can be typed. There are none for a protocol whose requests carry no value."""
    subject = descriptor_of(cast)
    if subject.commands:  # its clients have a command language, as ZooKeeper's do
        return subject.commands
    if subject.typed is not None:  # its descriptor lists patterns, each under an example
        return tuple(subject.typed)
    # Otherwise the examples are the first two different requests of the cast.
    distinct_requests = dict.fromkeys(render(request) for _, request in cast.requests)
    return tuple(distinct_requests)[:2]


def examples_in(world: World) -> tuple[str, ...]:
    """The `examples` of the cast, and then those that fit only this state."""
    return (*examples(world.cast), *experiments_of(world.cast).examples(world))


def receivers(world: World) -> list[Address]:
    """The nodes that take typed requests, including those that are down."""
    cast = world.cast
    subject = descriptor_of(cast)
    if not examples(cast):
        # Of a user's protocol that says nothing about its requests, any node might take one.
        is_undescribed = bool(cast.source) and subject.typed is None
        return list(cast.addresses) if is_undescribed else []
    if subject.commands:  # lines in a command language, such as that of ZooKeeper's shell, go to the clients
        return [node for node, process in cast.processes.items() if process.role == "client"]

    # Otherwise a node takes requests if it has a rule for one of the messages that a typed line can stand for.
    known_messages = words_of(cast)  # the classes of messages, by name
    message_names = [message.partition("(")[0] for _, message in _forms(cast).values()]
    request_classes = [known_messages[name] for name in message_names if name in known_messages]
    if not request_classes:
        request_classes = [type(request) for _, request in cast.requests]
    return [node for node, process in cast.processes.items() if any(map(process.hears, request_classes))]


def sole_receiver(world: World) -> Address | None:
    """The node to which a request must go, if only the leader accepts requests, as in Raft.

    None if there is no leader, or if any server passes a request on. If two nodes believe that they lead, we take the
    one that reaches more servers.
    """
    running = [node for node in receivers(world) if world.machines[node].running]
    leaders = []
    for node in running:
        process = world.processes[node]
        if leads(process) and not getattr(process, "forwards_requests", True):  # the attribute is optional
            leaders.append(node)

    def servers_in_reach(leader: Address) -> int:
        return sum(reaches(world, leader, other) for other in running)

    return max(leaders, key=servers_in_reach, default=None)


def cleaned(text: str) -> str:
    """Replace a typed line's typographic characters by plain ones. Raises BadInput if it is too long or unprintable."""
    if len(text) > LONGEST or not plain(text).isprintable():
        raise BadInput(tr("Type one line of at most {most} characters.", most=LONGEST))
    return plain(text)


def request_of(text: str, node: Address, world: World, steps: Sequence[WorldStep]) -> Submit:
    """Turn a typed line into the choice that submits it to `node`. `steps` are the steps of the run so far.

    Raises BadInput, and Impossible if the node is down.
    """
    text = cleaned(text)
    if MESSAGE.fullmatch(text):
        return checked(_read_submit(text, node, world), world, steps)
    subject = descriptor_of(world.cast)
    if subject.read_command:
        read_command = subject.code(subject.read_command)
        return Submit(node, read_command(text))
    return _read_submit(_as_message(text, node, world, steps), node, world)


def checked(choice: Submit, world: World, steps: Sequence[WorldStep]) -> Submit:
    """Convert a request that a viewer has written out into one that a client could make. Raises BadInput."""
    cast = world.cast
    node = choice.to
    request = choice.request
    if (node, request) in world.requests:  # the cast has prepared it
        return choice

    words = words_of(cast)
    for pattern, template in _forms(cast).values():
        texts = texts_for_template(request, pattern, template, words)
        if texts is None:
            continue
        placeholders = placeholders_in(pattern)
        if all(re.fullmatch(PARTS[name], text) for name, text in zip(placeholders, texts, strict=True)):
            return _read_submit(_filled(pattern, template, texts, node, world, steps), node, world)

    if not _may_be_request(choice, world):
        raise _no_request(cast)
    return Submit(node, with_declared_types(request))


def _may_be_request(choice: Submit, world: World) -> bool:
    """Whether a client might make this request, although it fits none of the descriptor's patterns."""
    cast = world.cast
    subject = descriptor_of(cast)
    request_class = type(choice.request)
    classes_in_patterns = {template.partition("(")[0] for _, template in _forms(cast).values()}
    if cast.source:  # a user's cast may have requests that no descriptor knows
        return request_class.__name__ not in classes_in_patterns
    if subject.typed is not None:  # its patterns and its menu are all that its clients can ask
        return choice in _always_offered(World.of(cast), choice.to, 1, words_of(cast))
    return experiments_of(cast).is_request(cast, choice.request)


def _read_submit(message: str, node: Address, world: World) -> Submit:
    """Read the choice that submits a message, which is written as in a scenario. Raises BadInput and Impossible."""
    try:
        choice = read_choice(f"submit {node} {message}", world, words_of(world.cast))
    except BadChoice as error:
        raise BadInput(str(error)) from None
    except AttributeError, LookupError:  # a message with its own `__hash__` has a field of the wrong type
        raise _no_request(world.cast) from None
    assert isinstance(choice, Submit)
    return choice


def _as_message(text: str, node: Address, world: World, steps: Sequence[WorldStep]) -> str:
    """Write out the message that a short line stands for, such as ``Propose(pizza)`` for ``pizza``. Raises BadInput."""
    cast = world.cast
    forms = _forms(cast)  # the descriptor's patterns of lines, each with the template of its message
    for pattern, message in forms.values():
        match = re.fullmatch(expression(pattern), text, re.IGNORECASE)
        if match is not None:
            return _filled(pattern, message, match.groups(), node, world, steps)

    if text and not forms and examples(cast):
        # The descriptor has no patterns, so we put the text into a copy of the cast's first request.
        _, first_request = cast.requests[0]
        request = _with_value(first_request, text)
        if request:
            return render(request)
    raise _no_request(cast)


def _filled(
    pattern: str, template: str, texts: Sequence[str], node: Address, world: World, steps: Sequence[WorldStep]
) -> str:
    """Fill a message's template with the texts for the placeholders of its pattern. Raises BadInput."""
    values = []
    for placeholder, text in zip(placeholders_in(pattern), texts, strict=True):
        if placeholder == "SERVER" and text not in world.cast.servers:
            servers = ", ".join(world.cast.servers)
            raise BadInput(tr("There is no server {name}. The servers are {servers}.", name=text, servers=servers))
        read_value = READERS.get(placeholder, _short_value)
        values.append(render(read_value(text)))
    return template.format(*values, **_numbers_of_new_request(node, world, steps))


def _no_request(cast: Cast) -> BadInput:
    """The error for a line that is not a request of this protocol."""
    lines = examples(cast)
    if not lines:
        return BadInput(tr("The requests of this protocol carry no value."))
    return BadInput(tr("That is not a valid request here. Try: {examples}", examples=" · ".join(lines)))


def _numbers_of_new_request(node: Address, world: World, steps: Sequence[WorldStep]) -> dict[str, int]:
    """The values for the placeholders ``{session}``, ``{cxid}`` and ``{number}`` in the template of a typed request.

    In ZAB each server has one client, whose `session` is the server's number. `cxid` is the client's sequence number,
    which must differ from those of all earlier requests.
    """
    submitted = [choice.request for choice in submits(steps)]
    prepared = [request for _, request in world.requests]
    earlier_requests = submitted + prepared
    highest_cxid = max((getattr(request, "cxid", 0) for request in earlier_requests), default=0)
    return {
        "session": world.cast.addresses.index(node) + 1,
        "cxid": highest_cxid + 1,
        "number": len(earlier_requests) + 1,
    }


def _short_value(value: str) -> str:
    """Return the value unchanged. Raises BadInput if it is too long for the board."""
    if len(value) > LONGEST_VALUE:
        raise BadInput(tr("A value has at most {most} characters, so that it fits on the board.", most=LONGEST_VALUE))
    return value


def _with_value(request: Any, text: str) -> Any:
    """A copy of a user's request with the typed value. None unless it has exactly one field, and the value fits it."""
    if not is_dataclass(type(request)) or len(fields(request)) != 1:
        return None
    field_name = fields(request)[0].name
    field_type = type(getattr(request, field_name))
    if field_type is str or (field_type is int and re.fullmatch(PARTS["NUMBER"], text)):
        value = field_type(_short_value(text))
        return replace(request, **{field_name: value})
    return None


# -- further requests --------------------------------------------------------------------------------------------------
# What a viewer can ask of a run besides the requests of its cast. The screen and the site offer the same.

MOST_REQUESTS = 4
"""A menu offers each node at most this many of the story's own requests."""


def requests_for(
    world: World, story: Sequence[WorldStep], taken: Sequence[WorldStep], words: Vocabulary
) -> list[Submit]:
    """The requests that a menu offers, node by node.

    A node is first offered the requests that the `story` sends to it and that the steps `taken` so far have not
    submitted. Then come fresh requests.
    """
    made = submits(taken)
    scripted = submits(story)
    remaining = list(scripted)
    for choice in made:
        if choice in remaining:
            remaining.remove(choice)
    # Some protocols, such as ZAB, have writes that carry a client's sequence number, which must not be used twice.
    numbered_writes = [choice.request for choice in (*scripted, *made) if _is_numbered_write(choice.request)]

    offers: list[Submit] = []
    # We use the first world, in which all nodes run. So the menu keeps its order when a node crashes or pauses.
    start = World.of(world.cast)
    for node in start.processes:
        from_story = [choice for choice in remaining if choice.to == node][:MOST_REQUESTS]
        offers += from_story
        if not numbered_writes:
            offers += _always_offered(start, node, len(made) + 1, words)
        elif not from_story:
            # Offer a copy of the first write, with a sequence number (cxid) that no other write has.
            unused_cxid = max(write.cxid for write in numbered_writes) + 1
            offers.append(Submit(node, replace(numbered_writes[0], cxid=unused_cxid)))
    return list(dict.fromkeys(offers))  # each offer once


def _is_numbered_write(request: object) -> bool:
    """Whether a request has an operation and a client's sequence number, as the writes of ZAB do."""
    return {"cxid", "operation"} <= set(dir(request))


def _always_offered(world: World, node: Address, number: int, words: Vocabulary) -> Iterator[Submit]:
    """The requests that the descriptor always offers for a node. `number` replaces ``{number}`` in their texts."""
    process = world.processes[node]
    texts_by_receiver = descriptor_of(world.cast).requests or descriptor(world.cast.protocol).requests
    runs_a_recipe = getattr(process, "recipe", None) is not None
    if runs_a_recipe:
        return  # this client runs a program, which makes all of the client's requests itself
    texts = texts_by_receiver.get(process.role or node) or texts_by_receiver.get("any", ())
    for text in texts:
        message = text.replace("{number}", str(number))
        with suppress(BadChoice, Impossible):  # a user's cast may have other messages
            choice = read_choice(f"submit {node} {message}", world, words)
            if isinstance(choice, Submit):
                yield choice


# -- the requests of a cast that a script does not name ----------------------------------------------------------------


class _SubmitLine(NamedTuple):
    """A line ``submit NODE [REQUEST]`` of a script."""

    node: str
    request: str  # empty if the line leaves it open


def _text_script_of(scenario: Scenario) -> TextScript | None:
    """The script of a scenario that was read from text. None for a scenario in Python."""
    # A text scenario has the bound method `TextScript.perform` as its script.
    owner = getattr(scenario.script, "__self__", None)
    return owner if isinstance(owner, TextScript) else None


def _submit_lines(script: TextScript) -> list[_SubmitLine]:
    lines = []
    for beat in script.beats:
        words = beat.text.split(maxsplit=2)
        if len(words) > 1 and words[0] == "submit":
            request = words[2] if len(words) > 2 else ""
            lines.append(_SubmitLine(words[1], request))
    return lines


def picker_after(performance: Performance) -> Picker:
    """The picker that chooses the steps after a viewer has left the script of a story.

    A cast may prepare more requests than the story's lines ``submit`` use. The picker must not submit those, because
    they are not part of the story. But if the script names no request for some node, and the story's random steps have
    submitted one to it, that request stays. An example is the request of a rival proposer.
    """
    scenario = performance.scenario
    picker = scenario.picker()
    script = _text_script_of(scenario)
    lines = _submit_lines(script) if script else []
    if not lines or not isinstance(picker, Seeded):
        return picker

    left_out = []
    for node, request in scenario.cast.requests:
        named_texts = [line.request for line in lines if line.node == node]
        # A line without a request's text stands for any request to its node.
        is_named = any(not text or means(text, request) for text in named_texts)
        was_never_submitted = (node, request) in performance.end.requests
        script_submits_to_node = bool(named_texts)
        if not is_named and (script_submits_to_node or was_never_submitted):
            left_out.append((node, request))
    picker.unasked = tuple(left_out)  # the picker never submits these
    return picker


def note_on_defaults(performance: Performance) -> str:
    """Warn the author of a text scenario if its line ``run`` has submitted requests that the script does not mention.

    These are requests that the cast prepares by default. The result is empty if there is nothing to warn about.
    """
    scenario = performance.scenario
    cast = scenario.cast
    script = _text_script_of(scenario)
    if script is None or scenario.path is None:
        return ""
    folder = scenario.path.parent
    # `material` returns the protocol's own folder of this name, such as its "stories".
    is_in_protocols_folder = folder == descriptor_of(cast).material(folder.name)
    if is_in_protocols_folder:
        return ""  # The protocol's own author has written the story, and knows the cast's requests.

    # Each line of the script accounts for one of the cast's requests that were submitted.
    unnamed = [choice for choice in submits(performance.trace) if (choice.to, choice.request) in cast.requests]
    for line in _submit_lines(script):
        named = [choice for choice in unnamed if choice.to == line.node and means(line.request, choice.request)]
        if named:
            unnamed.remove(named[0])
    if not unnamed:
        return ""
    if "requests" in settings_of(cast):
        return ""  # The protocol has its own parameter of that name, so the advice below might not work.

    header = portable(header_for(cast), scenario.path.absolute().parent)
    parameters = (*header.cast, NO_REQUESTS)
    return tr(
        "The cast has added requests of its own, such as '{request}'. To turn them off, add this line to the header: "
        "{line}",
        request=unnamed[0],
        line=f"cast: {write_parameters(parameters)}",
    )
