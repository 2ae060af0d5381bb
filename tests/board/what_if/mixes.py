"""Plays random mixes of all that the board's menus offer, and holds the board to what it says and predicts.

    python -m tests.board.what_if.mixes paxos zab/ --seeds 5     stories and free boards with these prefixes
    python -m tests.board.what_if.mixes zab/normal --show 3      the rounds of one seed

The actions come from the screen's own menus, so a new entry is played without a change here. After each action a copy
of the branch runs on without any repair, which shows whether "blocked" and "nothing can happen" were true.
"""

import argparse
import gc
import random
import re
import time
from collections import Counter
from functools import cache

from consensus_lab.board.branches import why_nothing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.narrator.events import is_heartbeat, sends
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.free.boards import free_board, free_boards
from consensus_lab.scenarios.progress import awaited_by, lacks_a_quorum, waits
from consensus_lab.scenarios.scenario import Scenario, load_scenario
from consensus_lab.sim import Choice, Fire, HealAll
from consensus_lab.sim.faults import CrashWhileSending
from consensus_lab.tui.board import menus, what_if
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.opening import free_session, of_performance
from tests.board.what_if import promises
from tests.board.what_if.every_fault import Proof, summary, twin_of

BOARDS = (*free_boards(), *scenario_files())
MOST_ACTIONS = 6
MARKED = "(not possible)"
EXCUSE = re.compile("does not tolerate|assumes that nobody deletes its znodes by hand")


class Mixes(Proof):
    """The mixes of one story or free board."""

    def perform(self):
        return (free_board if self.name in free_boards() else load_scenario)(self.name).perform()

    def play(self, seed):
        self.dice, self.done = random.Random(f"{self.name} {seed}"), []
        self.counts["mixes"] += 1
        found = {}
        try:
            for finding in self.of_mix():
                found.setdefault(finding.partition(":")[0], finding)
        except Exception as error:
            found["exception"] = f"exception: {error!r}"
        self.failures += [f"{each}   <- python -m {__spec__.name} {self.name} --show {seed}" for each in found.values()]

    def of_mix(self):
        is_free = self.name in free_boards()
        session = free_session(self.performance.scenario) if is_free else of_performance(self.performance)
        session.polls.clear()
        self.model, self.is_right = BoardModel(session), is_right(self.performance)
        self.model.go(self.dice.randint(0, self.model.deck.last))
        self.step_on(self.dice.randrange(12) * is_free)
        for _ in range(self.dice.randint(2, MOST_ACTIONS)):
            yield from self.act()
            if not self.model.in_the_story:
                yield from self.of_future()
            self.step_on(self.dice.choice((0, 0, 1, 1, 2, 3, 5, 9)))
        yield from self.of_repair()

    def of_repair(self):
        """Progress must come once all is repaired. Typed commands may ruin a recipe, so ZooKeeper owes none."""
        world, faults = self.model.world, [step.choice for step in self.model.deck.steps if step.choice.fault]
        is_in_model = all(each.verb != "wipe" and promises.withstands(world, (each,)) for each in faults)
        owes = self.is_right and world.cast.protocol != "zookeeper" and not self.is_stuck_on_purpose
        if owes and is_in_model and not self.model.in_the_story:
            self.counts["owed progress after the repair"] += 1
            if stall := promises.stall(promises.repaired(world), self.model.deck.picker, promises.open_goal):
                yield f"progress: {stall}"

    def step_on(self, rounds):
        for _ in range(rounds):
            self.model.forward()

    def first_menu(self):
        """What a key or a click opens. Repairs get more than their share, or most mixes would end in silence."""
        model, dice = self.model, self.dice
        world, arrows = model.world, model.deck.scene(model.at).arrows
        broken = [node for node, machine in world.machines.items() if not machine.running]
        keys = [menu for name, menu in what_if.MENUS.items() if name != "sizes"] + [what_if.faults] * 6
        keys += [lambda _: menus.of_node(model, dice.choice(broken))] * 6 * bool(broken)
        keys += [lambda _: menus.of_arrow(model, dice.choice(arrows))] * bool(arrows)
        keys += [lambda _: menus.Menu("", [menus.Offer("heal", HealAll())])] * 4 * bool(world.network.cuts)
        return dice.choice(keys)(model)

    def choose(self, menu):
        """A random entry, and its text."""
        place = self.dice.randrange(len(menu.entries) or 1)
        if isinstance(menu, what_if.Line):
            menu.pointed, menu.typed = place, self.dice.choice(menu.examples or [""])
            return menu.enter(), f"{menu.typed} to {menu.entries and menu.text(place)}"
        return (menu.pick(place) or menu.enter(), menu.text(place)) if menu.entries else (None, "")

    def act(self):
        """Go through the menus as the screen does. An entry must be refused if, and only if, it is marked."""
        model, result, path, refusal = self.model, self.first_menu(), [], ""
        while isinstance(result, menus.Menu):
            entry, text = self.choose(result)
            if entry is None:
                return
            path.append(text)
            try:
                result = entry.choice() if callable(entry.choice) else entry.choice
            except BadInput as error:
                result, refusal = None, str(error)
        self.counts["actions"] += 1
        self.done.append(f"round {model.at}: {' > '.join(path)}")
        if isinstance(result, Choice):
            before = model.world
            model.take(result, entry.back)
            refusal = model.session.notice if model.world is before else ""
        elif isinstance(result, Scenario):
            self.model = BoardModel(free_session(result))
            self.is_right = self.is_right and "variant" not in path[0] and is_right(result.perform())
        is_typed_step = path[-1].endswith(" to []")  # its examples show the notation, whatever the world is like
        if bool(refusal) != (MARKED in path[-1]) and not (is_typed_step or "already the case" in refusal):
            yield f"offer: {' > '.join(path)}: {refusal or 'it is possible'}"

    def of_future(self):
        deck = self.deck = twin_of(self.model.deck)
        first, self.ahead, self.states = self.model.at, {}, {}
        how = self.go_on(deck)
        self.counts[how] += 1
        if how == "came to rest":
            yield from untrue_rest(deck)
        for at in range(max(first, 1), deck.last + 1):
            yield from self.of_round(deck, at)
            yield from untrue_repeats(deck, at)
            for wait in (wait for wait in waits(deck.world(at)) if wait.blocked and not lacks_a_quorum(wait)):
                self.counts["blocked"] += 1
                still = awaited_by(wait.node, deck.world(deck.last).processes[wait.node])
                if not any(each.missing(()) != 0 and each.quorum == wait.awaited.quorum for each in still):
                    yield f"blocked: {wait.node} stops waiting for {wait.awaited.what} without a repair (round {at})"

    def may_violate(self, deck, at):
        """A right protocol may, but only after a fault outside its model, and the alarm must say so."""
        self.counts["alarms"] += 1
        steps = deck.steps[: deck.cursor_of(at)]
        verbs = {step.choice.verb for step in steps if step.choice.fault or isinstance(step.choice, Fire)}
        allowed = deck.start.cast.withstands
        by_hand = any(step.choice.verb == "submit" and " Delete(" in str(step.choice) for step in steps)
        is_outside = by_hand or "wipe" in verbs or (allowed is not None and not verbs <= allowed)
        cast = deck.start.cast  # without termination, three-phase commit is known to break if a sender crashes
        is_known = cast.protocol == "three-phase-commit" and cast.parameters.get("variant") != "termination"
        is_known = is_known and any(isinstance(step.choice, CrashWhileSending) for step in steps)
        return is_outside if EXCUSE.search(deck.scene(at).alarm) else is_known or not self.is_right


def is_right(performance):
    """A story may play a wrong variant and end before that does harm. Then another story shows the harm."""
    cast = performance.scenario.cast
    return not performance.violations and variant_of(cast) not in refuted_variants(cast.protocol)


def variant_of(cast):
    """The parameters of a cast, without its numbers of nodes."""
    return {word: value for word, value in cast.parameters.items() if type(value) is not int}


@cache
def refuted_variants(protocol):
    """The variants that violate an invariant in one of the protocol's stories without any fault."""
    stories = (load_scenario(name) for name in scenario_files() if name.startswith(f"{protocol}/"))
    of_variants = (story.perform() for story in stories if promises.replaces_rules(story.cast))
    undisturbed = (run for run in of_variants if not any(step.choice.fault for step in run.trace))
    return [variant_of(run.scenario.cast) for run in undisturbed if run.violations]


def untrue_rest(deck):
    end = deck.world(deck.last)
    why = why_nothing(end)
    for move in end.moves():
        if (move.actor, getattr(move, "request", 0)) not in deck.picker.unasked:
            yield f"rest: {move} can still happen"
    if "no timers are running" in why and any(machine.timers for machine in end.machines.values()):
        yield f"rest: a timer runs ({why})"
    links = [sent.link for sent in end.network.flight if not end.machines[sent.to].paused]
    if "at a cut link" in why and {*map(end.network.is_cut, links)} != {True}:
        yield f"rest: a message waits elsewhere ({why})"
    if "no other node has" in why and links:
        yield f"rest: another node has a message ({why})"


def untrue_repeats(deck, at):
    """Compare "only heartbeats", "keeps sending" and "no heartbeat gets through" with the steps of the round."""
    sentence, steps = deck.sentence(at), [deck.steps[number] for number in deck.rounds[at].numbers]
    sent = [(step.choice.actor, each.to, each.message) for step in steps for each in sends(step)]
    nodes = rf"\b(?:{'|'.join(deck.start.machines)})\b"
    if "only heartbeats" in sentence and {is_heartbeat(message) for *_, message in sent} != {True}:
        yield f"heartbeats: none is sent, or more than these (round {at})"
    counts = Counter((node, type(message).__name__, to) for node, to, message in sent)
    for who, what in re.findall(r"([^.]*?) keeps? sending (\w+)", sentence):
        for node in re.findall(nodes, who):
            if not any(count > 1 and key[:2] == (node, what) for key, count in counts.items()):
                yield f"repeats: {node} does not keep sending {what} (round {at})"
    came = [step.choice for step in steps if step.choice.verb == "deliver" and is_heartbeat(step.choice.message)]
    for who, senders in re.findall(r"(\w[^.]*) receives? no heartbeat from ([^.]*)", sentence):
        if any(each.sender in re.findall(nodes, senders) and each.to in re.findall(nodes, who) for each in came):
            yield f"heartbeats: one gets through (round {at})"


def show(name, seed):
    """Print the actions up to each finding, and the rounds that were judged."""
    mixes = Mixes(name)
    mixes.dice, mixes.done, mixes.deck = random.Random(f"{name} {seed}"), [], mixes.story
    finding = next(mixes.of_mix(), "Nothing is wrong.")
    print(*(f"{at:3} {mixes.deck.sentence(at)}" for at in range(mixes.deck.last + 1)), *mixes.done, finding, sep="\n")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("boards", nargs="*", default=[""])
    for name, default in (("seeds", 1), ("first", 0), ("show", None)):
        parser.add_argument(f"--{name}", type=int, default=default)
    given = parser.parse_args()
    if given.show is not None:
        return show(given.boards[0], given.show)
    gc.set_threshold(200_000)
    total = Counter()
    for mixes in (Mixes(name) for name in BOARDS if name.startswith(tuple(given.boards))):
        for seed in range(given.first, given.first + given.seeds):
            mixes.play(seed)
        total.update(mixes.counts, failures=len(mixes.failures))
        print("".join(f"{failure}\n" for failure in mixes.failures), end="", flush=True)
    print(f"# In all: {summary(total)}; {time.process_time():.0f} s of processor time")
    return int(total["failures"] > 0)


if __name__ == "__main__":
    raise SystemExit(main())
