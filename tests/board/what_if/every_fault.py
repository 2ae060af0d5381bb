"""Injects every single fault at every round of a story, and judges the 30 rounds that follow.

    python -m tests.board.what_if.every_fault zab/ --every 50       one branch in 50 of all stories with this prefix
    python -m tests.board.what_if.every_fault zab/normal --round 12 --fault 'pause n3' [--draw 14]       show a branch

Two shortcuts make the whole of it affordable, and `--literal` takes neither. A branch stops after four idle rounds in
a row. It also stops in a world from which another branch has gone on as far: one with the same states, disks and
messages, whose timers are due in the same second. An equal picture with an equal sentence is drawn once.
"""

import argparse
import copy
import gc
import random
import time
from collections import Counter
from dataclasses import replace

from consensus_lab.board.branch_rounds import CALM
from consensus_lab.board.branches import heartbeats_before, next_round, why_nothing
from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.terminal import draw
from consensus_lab.kernel import CLIENT, Links
from consensus_lab.kernel.trace import SECOND
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim.faults import Crash, Drop, Partition, Pause, Recover, Reset
from consensus_lab.sim.reading import read_choice
from tests.board.true_sentences import untruths
from tests.board.what_if import promises
from tests.board.whole_picture import flaws

ROUNDS, IDLE = 30, CALM


def faults_in(world):
    """No fault, and every single one. A connection loses a message only by breaking."""
    found = [()]
    for node in world.machines:
        alone = Partition((frozenset({node}), frozenset(world.machines) - {node}))
        found += [(Crash(node),), (Crash(node), Recover(node)), (Pause(node),), (alone,)]
    for sent in world.network.flight:
        found.append((Reset(*sorted(sent.link)) if world.cast.links is Links.FIFO else Drop(*sent.link, sent.message),))
    return [fault for fault in dict.fromkeys(found) if not (fault and fault[0].refusal(world))]


def branch_at(story, at):
    """The deck of a branch that leaves the deck of a story at this round, as the screen makes it."""
    keep, picks = story.path_to(at)
    steps = story.steps[:keep]
    for pick in picks:
        steps.append((steps[-1].world if steps else story.start).step(*pick))
    return Deck(story.start, steps, story.telling.up_to(keep, len(steps)))


def inject(deck, choice):
    world, steps = deck.world(deck.last), []
    choice = read_choice(choice, world) if isinstance(choice, str) else choice
    for pick in (*heartbeats_before([choice], world, deck.following), (choice,)):
        steps.append((steps[-1].world if steps else world).step(*pick))
    deck.extend(steps)


def twin_of(thing):
    """A copy with lists and dicts of its own. That of a deck need not make the story's pictures again."""
    twin = copy.copy(thing)
    vars(twin).update({name: part.copy() for name, part in vars(thing).items() if isinstance(part, list | dict)})
    if isinstance(twin, Deck):
        twin._sorter = twin_of(twin._sorter)
    return twin


class Proof:
    """The branches of one story. `counts` says how much was judged, and `failures` has a line for each finding."""

    def __init__(self, name, literal=False):
        self.name, self.literal = name, literal
        self.performance = self.perform()
        self.story = deck_of(self.performance)
        self.is_stuck_on_purpose = promises.is_stuck_on_purpose(self.performance)
        self.counts, self.failures = Counter(stories=1), []
        self.ahead = {}  # for each world: how many rounds after it have been judged
        self.drawn, self.states = set(), {}

    def perform(self):
        return load_scenario(self.name).perform()

    def may_violate(self, deck, at):
        return not promises.is_safe(self.performance)

    def run(self, every=1, seed=0):
        """Try one branch in so many, and at least one."""
        cases = [(at, fault) for at in range(self.story.last + 1) for fault in faults_in(self.story.world(at))]
        chosen = set(random.Random(f"{self.name} {seed}").sample(cases, max(1, len(cases) // every)))
        for at in range(self.story.last + 1):
            if faults := [case[1] for case in cases if case[0] == at and case in chosen]:
                base = branch_at(self.story, at)
                base.slide(base.last)
                for fault in faults:
                    self.try_out(twin_of(base), at, fault)
        return self

    def try_out(self, deck, at, fault):
        self.counts["branches"] += 1
        self.states.clear()
        try:
            found = list(self.findings(deck, fault))
        except Exception as error:
            found = [f"exception: {error!r}"]
        how = f"python -m {__spec__.name} {self.name} --round {at} --fault '{'; '.join(map(str, fault))}'"
        self.failures += [f"{finding}   <- {how}" for finding in found]

    def findings(self, deck, fault):
        first, shared = deck.last + 1, len(deck.steps)
        for choice in fault:
            inject(deck, choice)
        how = self.go_on(deck)
        self.counts[how] += 1
        end = deck.world(deck.last)
        moves = [each for each in end.moves() if (each.actor, getattr(each, "request", 0)) not in deck.picker.unasked]
        if how == "came to rest" and (moves or not why_nothing(end)):
            yield f"rest: {moves[0]} can still happen"
        idle = "".join(".i"[one.opener == "idle"] for one in deck.rounds[first:])
        if "i" * IDLE + "." in idle:
            yield f"shortcut: something happens after {IDLE} idle rounds"
        for at in range(first, deck.last + 1):
            yield from self.of_round(deck, at)
        for number, step in enumerate(deck.steps[shared:], shared):
            for client in promises.expired_in_health(deck.steps[number - 1].world if number else deck.start, step):
                yield f"session: that of {client} expires in round {deck.round_of(number + 1)}"
        is_broken = self.may_violate(deck, deck.last) and end.violations()  # logs that have forked need never meet
        is_excused = is_broken or self.is_stuck_on_purpose or promises.loses_a_write(end, fault)
        if how != "met another" and not is_excused:
            yield from self.of_progress(end, deck.picker, fault)

    def go_on(self, deck):
        """Add the rounds, and return why there are no more."""
        keys, more, how = [], 0, "went on for 30 rounds"
        for left in range(ROUNDS, 0, -1):
            if not self.literal:
                key = self.key_of(deck.world(deck.last))
                if self.ahead.get(key, 0) >= left:
                    more, how = self.ahead[key], "met another"
                    break
                keys.append(key)
                if [one.opener for one in deck.rounds[-IDLE:]] == ["idle"] * IDLE:
                    more, how = ROUNDS, "stayed idle"
                    break
            last, steps = deck.last, next_round(deck)
            if not steps:
                more, how = ROUNDS, "came to rest"
                break
            deck.extend(steps)
            assert deck.last == last + 1, "one press must add one round"
        self.ahead |= {key: more + len(keys) - place for place, key in enumerate(keys)}
        return how

    def key_of(self, world):
        flight = sorted(world.network.flight, key=lambda sent: sent.link)
        parts = [*((sent.link, sent.message) for sent in flight), *dict(world.network.cuts), world.requests]
        for machine in world.machines.values():
            if id(machine) not in self.states:  # the deck keeps it alive
                node = machine.node
                memory = node and (repr(node.process), getattr(node.process, "life", 0), node.unwritten, node.held)
                self.states[id(machine)] = hash((memory, machine.paused, *machine.disk.records))
            due = ((each.timer, round((each.since + each.low - world.now) / SECOND)) for each in machine.timers)
            parts += [self.states[id(machine)], frozenset(() if machine.paused else due)]
        return tuple(parts)

    def of_round(self, deck, at):
        self.counts["rounds"] += 1
        scene, sentence = deck.scene(at), deck.sentence(at)
        is_idle = deck.rounds[at].opener == "idle"
        for untruth in idle_untruths(deck, at) if is_idle else untruths(deck, at):
            yield f"sentence: {untruth} (round {at}: {sentence})"
        if scene.alarm and not deck.scene(at - 1).alarm and not self.may_violate(deck, at):
            yield f"safety: {scene.alarm} (round {at})"
        shown = hash((repr(replace(scene, timer=len(scene.timer) // 8)), len(sentence) if is_idle else sentence))
        if shown not in self.drawn:
            self.drawn.add(shown)
            self.counts["pictures"] += 1
            yield from (f"picture: {flaw} (round {at})" for flaw in flaws(deck.slide(at)))

    def of_progress(self, world, picker, fault):
        if goal := promises.goal_despite_faults(world):
            self.counts["owed progress at once"] += 1
            if stall := promises.stall(world, picker, goal):
                yield f"progress: {stall}"
        if promises.withstands(world, fault):
            self.counts["owed progress after the repair"] += 1
            if stall := promises.stall(promises.repaired(world), picker, promises.open_goal):
                yield f"progress after the repair: {stall}"


def idle_untruths(deck, at):
    """An idle round says that nothing new happens, so no role, decision or disk may change in it."""
    before, after = deck.world(at - 1), deck.world(at)
    if len(before.decisions) != len(after.decisions) or len(before.answers) != len(after.answers):
        yield "something is decided or answered"
    for node, process in after.processes.items():
        if before.journal(node) != after.journal(node) or before.processes[node].state != process.state:
            yield f"{node} changes"
    if badges_of_nodes(deck.scene(at - 1)) != badges_of_nodes(deck.scene(at)):
        yield "a badge changes"


def badges_of_nodes(scene):
    """The outside client is no node. It leaves the picture together with its last message."""
    return [card.badge.text for card in scene.cards if card.name != CLIENT]


def show(name, at, fault, drawn):
    proof = Proof(name)
    deck = branch_at(proof.story, at)
    for choice in filter(None, fault.split("; ")):
        inject(deck, choice)
    how = proof.go_on(deck)
    for place in range(at, deck.last + 1):
        print(f"{place:3} {deck.sentence(place)}  [{deck.timer(place)}]")
    print(f"It {how}.")
    if drawn is not None:
        print(draw(deck.slide(drawn), 80, 24, keys="q").plain())
        print(*(deck.steps[number] for number in deck.rounds[drawn].numbers), sep="\n")


def summary(counts):
    return ", ".join(f"{count:,} {what}" for what, count in counts.items())


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("stories", nargs="*", default=[""])
    for name, default in (("every", 1), ("seed", 0), ("round", None), ("draw", None)):
        parser.add_argument(f"--{name}", type=int, default=default)
    parser.add_argument("--fault", default="")
    parser.add_argument("--literal", action="store_true")
    given = parser.parse_args()
    if given.round is not None:
        return show(given.stories[0], given.round, given.fault, given.draw)
    gc.set_threshold(200_000)
    total = Counter()
    for name in (name for name in scenario_files() if name.startswith(tuple(given.stories))):
        began = time.process_time()
        proof = Proof(name, given.literal).run(given.every, given.seed)
        total.update(proof.counts, failures=len(proof.failures))
        took = time.process_time() - began
        print(f"# {name}: {summary(proof.counts)}; {took:.1f} s", *proof.failures, sep="\n", flush=True)
    print(f"# In all: {summary(total)}; {time.process_time():.0f} s of processor time")
    return int(total["failures"] > 0)


if __name__ == "__main__":
    raise SystemExit(main())
