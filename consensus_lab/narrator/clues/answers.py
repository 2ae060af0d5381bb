"""Clues that a server has given an answer to which it was not entitled, and the guess that remains if no clue helps.

An *answer* is a decision on which the outside world relies, such as Commit. Each clue yields the steps that it
suspects.
"""

from collections.abc import Iterator
from itertools import chain

from consensus_lab.kernel import Address, Decide
from consensus_lab.kernel.python_errors import followed
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.clues import Suspect, Suspects
from consensus_lab.narrator.events import content_of, sends
from consensus_lab.narrator.origins import Announced, Origins
from consensus_lab.narrator.values import written
from consensus_lab.scenarios.causes import writes
from consensus_lab.sim import Deliver, Fire, Submit, Sync

MOST_USUAL_STEPS = 200
"""A run without faults is followed for at most this many steps, to see who decides in it."""

# -- an answer that needs the consent of every server ------------------------------------------------------------------
# The model is atomic commit: the answer is Commit, and the *objector* is a server that has not agreed to it.


def ignored_veto(run: Origins) -> Suspects:
    """Suspect the steps that led to an answer such as Commit, although one server, the objector, has not agreed to it.

    Either the deciding node did not heed the objector, or the objector agreed and then did the opposite.
    """
    last_world = run.world_after(len(run.steps))
    veto = run.service.veto(last_world)  # such as (Commit, "p2"), or None if nobody objects
    vetoed_value, objector = veto or (None, "")
    for answer in run.answers:
        if answer.value == vetoed_value:
            yield from _blame_for_veto(run, answer, objector)


def _blame_for_veto(run: Origins, answer: Announced, objector: Address) -> Suspects:
    """Yield the suspects for an answer such as Commit, to which the server `objector` has not agreed. The likeliest is
    first.
    """
    source_step = _source_of(run, answer.decided_in, answer.value)
    placeholders = {"node": objector, "answer": written(answer.value, run.service)}
    # Among the messages that led to the decision, find those of the objector, the server that has not agreed to it.
    # `run.sending_steps` maps the step in which a message arrives to the step in which it was sent.
    causes = run.causes_of(source_step)
    sending_steps = [run.sending_steps[number] for number in causes if number in run.sending_steps]
    objector_sending_steps = [number for number in sending_steps if run.actor(number) == objector]

    yield from _sent_without_deciding(run, source_step, answer.value)
    yield from _told_otherwise(run, source_step, answer.value)
    if run.actor(source_step) == objector:
        # The objector itself has decided. It may have told others at once, while its record was still being written.
        has_empty_disk = not run.world_after(answer.announced_in).journal(objector)
        if writes(run.step(source_step)) and (answer.announced_in == source_step or has_empty_disk):
            yield Suspect(source_step, tr("It announces {answer} before its record is on disk.", **placeholders))
    else:
        is_caused_by_message = source_step in run.sending_steps  # and not by a timeout, for example
        has_consent = bool(objector_sending_steps) and not _has_only_asked(run, objector_sending_steps, answer.value)
        if not has_consent or not is_caused_by_message:
            reason = "{suspect} decides {answer}, although {node} may be against it."
            yield Suspect(source_step, tr(reason, suspect=run.actor(source_step), **placeholders))
        differing_replies = _arrivals_of_differing_replies(run, source_step, objector_sending_steps)
        for number in chain(differing_replies, _arrivals_of_refusals(run, source_step, objector_sending_steps)):
            yield Suspect(
                number,
                tr("{node}'s reply differs from the other replies, but {answer} follows anyway.", **placeholders),
            )

    for other in run.answers:
        objector_decides_otherwise = other.value != answer.value and run.actor(other.decided_in) == objector
        if objector_decides_otherwise:
            yield from _contradiction(run, source_step, other, objector_sending_steps)
    # The objector may have had no objection yet in this step, so only the verdict says what is wrong with the answer.
    last_help = max(objector_sending_steps, default=source_step)
    reason = "With this step, {node} helps to bring about {answer}."
    yield Suspect(last_help, tr(reason, node=run.actor(last_help), answer=placeholders["answer"]))


def _told_otherwise(run: Origins, source_step: int, value: object) -> Suspects:
    """Suspect the step in which an answer such as Commit arises, if its message is another answer, such as Abort."""
    received = content_of(run.step(source_step).choice)
    other_answers = [other.value for other in run.answers if other.value != value]
    if source_step in run.sending_steps and received in other_answers:
        reason = "It receives {other}, but decides {answer}."
        yield Suspect(source_step, tr(reason, other=written(received, run.service), answer=written(value, run.service)))


def _has_only_asked(run: Origins, objector_sending_steps: list[int], value: object) -> bool:
    """Whether the objector is a coordinator that has done nothing in these steps but ask for votes.

    That is no consent to the answer `value`, so the coordinator may still abort. The first server of a chain also
    sends a message on the client's request, but that message is its vote. The two differ in who usually decides.
    """
    if not all(isinstance(run.step(number).choice, Submit) for number in objector_sending_steps):
        return False
    return _usual_deciders(run, value) == {run.actor(objector_sending_steps[0])}


def _usual_deciders(run: Origins, value: object) -> set[Address]:
    """The nodes that decide this value without being told to, in a run without faults and timeouts."""
    usual = _usual_run(run)
    sources = [_source_of(usual, answer.decided_in, value) for answer in usual.answers if answer.value == value]
    return {usual.actor(number) for number in sources}


def _usual_run(run: Origins) -> Origins:
    """A run of the same servers without faults and timeouts."""
    steps = []
    world = run.start
    for _ in range(MOST_USUAL_STEPS):
        move = next((move for move in world.moves() if isinstance(move, Submit | Deliver | Sync)), None)
        if move is None:
            break
        steps.append(world.step(move))
        world = steps[-1].world
    return Origins(run.start, steps)


def _arrivals_of_differing_replies(run: Origins, source_step: int, objector_sending_steps: list[int]) -> Iterator[int]:
    """The steps in which the deciding node gets a reply from the objecting server that differs from its other replies.

    For example, it gets ``Vote(yes=False)`` from the objector and ``Vote(yes=True)`` from the others, and still commits
    in the step `source_step`.
    """
    decider = run.actor(source_step)
    own_steps = [number for number in run.causes_of(source_step) if run.actor(number) == decider]
    received = {number: content_of(run.step(number).choice) for number in own_steps}
    for number, reply in received.items():
        is_from_objector = run.sending_steps.get(number) in objector_sending_steps
        if is_from_objector and any(type(other) is type(reply) and other != reply for other in received.values()):
            yield number


def _arrivals_of_refusals(run: Origins, source_step: int, objector_sending_steps: list[int]) -> Iterator[int]:
    """The steps in which the deciding node gets a reply from the objecting server that is of a class of its own.

    For example, the objector answers a request with No, whereas other servers answer it with Yes. The failing run may
    end before they do, so we look for their replies in a run without faults.
    """
    usual = _usual_run(run)
    for number in run.causes_of(source_step):
        sent_in = run.sending_steps.get(number, 0)
        is_reply_of_objector = sent_in in objector_sending_steps and sent_in in run.sending_steps
        if run.actor(number) != run.actor(source_step) or not is_reply_of_objector:
            continue
        request = content_of(run.step(sent_in).choice)
        usual_replies = set()
        for step in usual.steps:
            if step.choice.actor != run.actor(sent_in) and content_of(step.choice) == request:
                usual_replies |= {type(send.message) for send in sends(step)}
        if usual_replies and type(content_of(run.step(number).choice)) not in usual_replies:
            yield number


def _contradiction(run: Origins, source_step: int, opposite: Announced, objector_sending_steps: list[int]) -> Suspects:
    """Yield suspects if the objecting server has itself given the `opposite` answer, such as Abort against a Commit.

    That answer contradicts another step, in which the same server decided for Commit or agreed to it. We suspect the
    later of the two steps. `source_step` is the step in which the Commit was first decided.
    """
    opposite_step = _source_of(run, opposite.decided_in, opposite.value)
    yield from _sent_without_deciding(run, opposite_step, opposite.value)
    # If one node has decided both ways, its two decisions conflict. Otherwise the objector's last message was its yes.
    one_node_decides_both = run.actor(opposite_step) == run.actor(source_step)
    consenting_step = source_step if one_node_decides_both else max(objector_sending_steps)
    earlier, later = sorted((opposite_step, consenting_step))
    if earlier != later:
        yield Suspect(later, tr("It contradicts step {step}.", step=earlier), other=earlier)


def _source_of(run: Origins, number: int, value: object) -> int:
    """Trace the decision `value` of the step `number` back to the step in which it first arose.

    For example, a participant decides Commit only because the coordinator has told it so. The source is then the step
    in which the coordinator decided. The source may also be an earlier step of the same node.
    """
    me = run.actor(number)
    sent_in = run.sending_steps.get(number, 0)  # the step that sent this step's message; 0 if there is none
    sender = run.actor(sent_in) if sent_in else me
    for earlier in run.numbers[: number - 1]:  # the steps are numbered from 1
        actor = run.actor(earlier)
        could_be_known = actor == me or (actor == sender and earlier <= sent_in)
        if could_be_known and Decide(value) in run.step(earlier).asked:  # `asked` has the effects of the step's rule
            return _source_of(run, earlier, value)
    # Neither node has decided it before. But if the message is itself the decision, as Commit is, its sender chose it.
    if sent_in and content_of(run.step(number).choice) == value:
        return sent_in
    return number


def _sent_without_deciding(run: Origins, source_step: int, value: object) -> Suspects:
    """Suspect the step `source_step` if it sends an answer such as Commit to other nodes without deciding it itself.

    If the same node has sent a different answer earlier, we give that as the first reason.
    """
    decides_it = Decide(value) in run.step(source_step).asked  # `asked` has the effects of the step's rule
    if decides_it:
        return
    answer = written(value, run.service)
    other_answers = [other.value for other in run.answers if other.value != value]
    for earlier in run.earlier_steps_of(run.actor(source_step), source_step):
        for send in sends(run.step(earlier)):
            if send.message in other_answers:
                other = written(send.message, run.service)
                reason = "It sends {answer}, although it sent {other} in step {step}."
                yield Suspect(source_step, tr(reason, answer=answer, other=other, step=earlier), other=earlier)
    yield Suspect(source_step, tr("It sends {answer}, although it has not made that decision.", answer=answer))


# -- any answer --------------------------------------------------------------------------------------------------------


def last_resort(run: Origins) -> Suspects:
    """The fallback if no clue has helped: blame a needless timeout, or else the last rule before the violation.

    A timeout is needless if it causes the first answer, such as Abort, in a run without any fault.
    """
    answering_step = min((answer.decided_in for answer in run.answers), default=run.last_rule_step)
    me = run.actor(answering_step)
    answers_on_timeout = isinstance(run.step(answering_step).choice, Fire)
    if answers_on_timeout and run.world_after(len(run.steps)).undisturbed:
        # Either the timer is too short, or the message that it waits for was never sent.
        timing = _when_timer_fires(run, answering_step)
        if run.world_after(answering_step - 1).network.flight:
            reason = tr("It sets a timer that fires while a message is in flight, although nothing has failed.")
            yield Suspect(run.step_that_set_timer(answering_step), followed(reason, timing), me, other=answering_step)
        steps_so_far = run.numbers[:answering_step]  # the step numbers from 1 to `answering_step`
        arrivals = [number for number in steps_so_far if isinstance(run.step(number).choice, Deliver | Submit)]
        reason = tr("No message arrives after it until a timer fires.")
        yield Suspect(max(arrivals, default=0), followed(reason, timing), me, other=answering_step)
    if run.step(run.last_rule_step).rule:
        reason = tr("It leads directly to the violation.")
        yield Suspect(run.last_rule_step, reason, is_symptom=True)


def _when_timer_fires(run: Origins, number: int) -> str:
    """Say how long the timer of this step has run."""
    set_at = run.world_after(run.step_that_set_timer(number)).now
    seconds = (run.world_after(number).now - set_at) / SECOND
    timer = type(content_of(run.step(number).choice)).__name__
    sentence = "{node}'s timer {timer} fires in step {step}, {seconds} s after it was set."
    return tr(sentence, node=run.actor(number), timer=timer, step=number, seconds=f"{round(seconds, 3):g}")
