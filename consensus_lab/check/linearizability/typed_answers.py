"""Reads answers such as ``write(1) -> ok`` in a history file, which can be understood only with the file's model.

Some operations never answer with a stored value. If one of them has an answer that its model could not give in any
state, the file is spelled differently than we expect. That is no evidence against linearizability.
"""

from dataclasses import replace

from consensus_lab.check.linearizability.history import UNKNOWN, History, Operation
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr

WITHOUT_ANSWER = {
    "register": ("write",),
    "kv": ("put", "append", "delete"),
    "lock": ("acquire", "release"),
    "queue": ("enqueue",),
}
"""For each general model, the verbs that always answer None."""
WITH_TRUTH_VALUE = {"register": ("cas",), "kv": ("cas",), "lock": ("try_acquire",)}
"""For each general model, the verbs that answer whether they succeeded."""
ACKNOWLEDGMENTS = ("ok", "success")

HAS_NO_ANSWER = (
    "the call {call} of {client} at {moment} has the answer {answer}, but {verb} returns nothing. Write ok if it "
    "succeeded, leave out its second time if it may have failed, or remove it if it surely had no effect"
)
NEEDS_TRUTH_VALUE = (
    "the call {call} of {client} at {moment} has the answer {answer}, but {verb} returns True or False. Write one of "
    "these, or ? if the answer is unknown"
)


def with_answers_of_model(history: History, model_name: str) -> History:
    """Spell each answer as this model does. Raises ValueError for an answer whose meaning is not clear."""
    return tuple(_with_answer_of_model(operation, model_name) for operation in history)


def _with_answer_of_model(operation: Operation, model_name: str) -> Operation:
    answer = operation.answer
    if answer is UNKNOWN:
        return operation
    is_acknowledgment = isinstance(answer, str) and answer.lower() in ACKNOWLEDGMENTS

    if operation.verb in WITHOUT_ANSWER.get(model_name, ()):
        if is_acknowledgment:
            return replace(operation, answer=None)
        if answer is not None:
            raise ValueError(tr(HAS_NO_ANSWER, **_details_of(operation)))
    elif operation.verb in WITH_TRUTH_VALUE.get(model_name, ()):
        if is_acknowledgment:
            return replace(operation, answer=True)
        if answer not in (True, False):
            raise ValueError(tr(NEEDS_TRUTH_VALUE, **_details_of(operation)))
    return operation


def _details_of(operation: Operation) -> dict[str, object]:
    """The values for the placeholders of a message about this operation."""
    return {
        "call": operation.call,
        "client": operation.client,
        "moment": operation.called,
        "answer": render(operation.answer),
        "verb": operation.verb,
    }
