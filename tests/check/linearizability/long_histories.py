"""Long histories of busy clients, with one wrong answer or none."""

import random
from dataclasses import replace

from consensus_lab.check.linearizability import MODELS, History, Operation

CALLS = {
    "register": lambda dice, number: dice.choice([("write", (number,)), ("read", ())]),
    "kv": lambda dice, number: dice.choice([("put", (dice.choice("ab"), number)), ("get", (dice.choice("ab"),))]),
}


def valid_history(model_name: str, count: int, seed: int, clients: int = 5) -> History:
    """Each operation takes effect at a random moment between its call and its return."""
    dice = random.Random(seed)
    free_from = [0] * clients
    by_effect = []
    for number in range(1, count + 1):
        client = free_from.index(min(free_from))
        called = free_from[client] + dice.randint(1, 5)
        returned = called + dice.randint(5, 30)
        free_from[client] = returned
        verb, arguments = CALLS[model_name](dice, number)
        by_effect.append((dice.uniform(called, returned), Operation(f"c{client}", verb, arguments, called, returned)))

    model = MODELS[model_name]()
    states = {}
    history = []
    for _, operation in sorted(by_effect, key=lambda pair: pair[0]):
        key = model.part(operation)
        states[key], answer = model.apply(states.get(key, model.initial), operation)
        history.append(replace(operation, answer=answer))
    return tuple(history)


def with_stale_read(history: History, place: float) -> History:
    """One read, at this share of the history, repeats the answer of an equal read that came 50 reads earlier."""
    reads = [operation for operation in history if operation.verb in ("read", "get")]
    victim = reads[int(place * (len(reads) - 1))]
    earlier_reads = [read for read in reads[: reads.index(victim)] if read.arguments == victim.arguments]
    stale = replace(victim, answer=earlier_reads[-min(50, len(earlier_reads))].answer)
    return tuple(stale if operation is victim else operation for operation in history)
