"""Takes the faults that the board's menus offer in each round of a story, and checks two properties of the branches.

- A crash happens as the picture shows it: no message of that node arrives unless it has been drawn.
- Every later fault, repair and request of the story happens, or exactly one caption says that it won't.

    python -m tests.board.what_if.two_properties zab/ paxos/ --every 6       one fault in six, in these stories
"""

import argparse
import gc
import random
from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from consensus_lab.board.branch_rounds import is_injected
from consensus_lab.board.branches import has_settled
from consensus_lab.board.deck import Deck
from consensus_lab.board.drawn import drawn_in_flight
from consensus_lab.kernel import Disconnected, Links
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.sim import Choice, Crash, Cut, Deliver, Drop, Partition, Reset
from consensus_lab.sim.moves import StartHeartbeats
from consensus_lab.tui.board import menus
from consensus_lab.tui.board.model import BoardModel
from tests.tui.board.test_losing import choose, story_at

ROUNDS = 60
MENUS = {"crash": menus.crashes, "loss": menus.losses, "pause": menus.pauses, "split": menus.splits}


class Case(NamedTuple):
    """An entry of a menu in a round of the story."""

    at: int
    menu: str
    place: int


class Survey:
    """The branches of one story. `counts` says how much was checked, and `failures` has a line for each finding."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.model = story_at(name, 0)
        self.story = self.model.deck
        self.counts: Counter[str] = Counter(stories=1)
        self.failures: list[str] = []

    def offers(self, at: int, menu: str) -> list[menus.Offer]:
        """Return to a round of the story, and list the faults and repairs of a menu that can be taken there."""
        self.model.back_to_the_story()
        self.model.show(at)
        entries = MENUS[menu](self.model).entries
        if menu == "loss":
            return [entry for entry in entries if not entry.text.endswith("(not possible)")]
        return menus.possible(self.model.world, entries)

    def cases(self, kinds: list[str], every: int, seed: int) -> list[Case]:
        """One entry in so many, and at least one."""
        cases = []
        for at in range(self.story.last + 1):
            for menu in kinds:
                cases += [Case(at, menu, place) for place in range(len(self.offers(at, menu)))]
        count = min(max(len(cases) // every, 1), len(cases))
        return sorted(random.Random(f"{self.name} {seed}").sample(cases, count))

    def check_crashes(self, every: int = 1, seed: int = 0) -> Survey:
        for case in self.cases(["crash"], every, seed):
            offer = self.offers(case.at, case.menu)[case.place]
            if isinstance(offer.choice, Crash):
                self.counts["crashes"] += 1
                self.note(case, offer, list(self.findings_of_crash(offer)))
        return self

    def check_later_events(self, every: int = 1, seed: int = 0) -> Survey:
        for case in self.cases(list(MENUS), every, seed):
            offer = self.offers(case.at, case.menu)[case.place]
            choose(self.model, offer)
            later_events = events_after(self.story, self.model.left_at)
            if later_events:
                self.counts["branches with later events"] += 1
                play_until_calm(self.model)
                self.note(case, offer, list(self.findings_of_branch(later_events)))
        return self

    def note(self, case: Case, offer: menus.Offer, findings: list[str]) -> None:
        self.failures += [f"{self.name}, round {case.at}, {case.menu} {offer.text!r}: {each}" for each in findings]

    def findings_of_crash(self, offer: menus.Offer) -> Iterator[str]:
        """A message in flight may arrive at any later time, so we judge the network and play no rounds."""
        model, node = self.model, offer.choice.node
        before = messages_of(node, model.world.network.flight)
        drawn = messages_of(node, drawn_in_flight(model.deck, model.at))
        choose(model, offer)
        survivors = messages_of(node, model.world.network.flight)
        self.counts["with an undrawn message"] += bool(before - drawn)
        self.counts["that name single messages"] += " losing " in str(model.deck.steps[-1].choice)
        for message in survivors - drawn:
            yield f"{message} was never drawn, but can still arrive"
        if model.world.network.links is Links.FIFO:
            return
        for message in drawn - survivors:
            yield f"{message} was drawn, but is lost"
        sentence = model.deck.sentence(model.at)
        for to, kind, _ in before - survivors:
            if to != node and not (kind in sentence and to in sentence and "lost" in sentence):
                yield f"the caption does not say that the {kind} to {to} is lost: {sentence}"

    def findings_of_branch(self, later_events: list[Choice]) -> Iterator[str]:
        deck = self.model.deck
        own_steps = deck.steps[deck.telling.own_steps_from :]
        happened = Counter(gist(step.choice) for step in own_steps)
        for step in own_steps:
            if isinstance(step.choice, Partition):
                happened.update(gist(Cut(*link)) for link in step.choice.links(step.world))
        rounds_with_remarks = [at for at in range(deck.last + 1) if deck.ruled_out(at).events]
        self.counts["that leave something out"] += bool(rounds_with_remarks)
        if len(rounds_with_remarks) > 1:
            yield f"several rounds say what is left out: {rounds_with_remarks}"
        announced: Counter[str] = Counter()
        for at in rounds_with_remarks:
            announced.update(gist(event.step.choice) for event in deck.ruled_out(at).events)
            yield from findings_of_remark(deck, at)

        arrived = {gist(Drop(*link_and_message(step.choice))) for step in own_steps if isinstance(step.choice, Deliver)}
        for event, count in Counter(map(gist, later_events)).items():
            is_lost_anyway = event.startswith("drop ") and event not in arrived
            if happened[event] + announced[event] < count and not is_lost_anyway:
                yield f"this neither happens nor is announced: {event}"
            if announced[event] > count:
                yield f"this is announced twice: {event}"


def findings_of_remark(deck: Deck, at: int) -> Iterator[str]:
    """A round that rules something out must say so, and be right. A message may be lost by itself later."""
    if not all("will not happen" in text for text in (deck.headline(at), deck.sentence(at))):
        yield f"round {at} does not say what is left out"
    later_choices = [step.choice for step in deck.steps[deck.cursor_of(at) :] if not isinstance(step.choice, Drop)]
    for event in deck.ruled_out(at).events:
        if event.step.choice in later_choices:
            yield f"round {at} rules out what happens later: {event.step.choice}"


def link_and_message(choice: Deliver) -> tuple[str, str, object]:
    return choice.sender, choice.to, choice.message


def messages_of(node: str, envelopes) -> Counter[tuple[str, str, str]]:
    own = [each for each in envelopes if each.sender == node and not isinstance(each.message, Disconnected)]
    return Counter((each.to, type(each.message).__name__, repr(each.message)) for each in own)


def gist(choice: Choice) -> str:
    if isinstance(choice, Reset):
        return f"reset {sorted((choice.sender, choice.to))}"
    if isinstance(choice, Partition):
        return f"partition {sorted(map(sorted, choice.sides))}"
    return f"crash {choice.node}" if isinstance(choice, Crash) else str(choice)


def events_after(story: Deck, at: int) -> list[Choice]:
    """The story's faults, repairs and requests after a round."""
    steps = [pair for later in range(at + 1, story.last + 1) for pair in story.steps_with_worlds(later)]
    events = [step.choice for before, step in steps if is_injected(before, step.choice)]
    return [choice for choice in events if not isinstance(choice, StartHeartbeats)]


def play_until_calm(model: BoardModel) -> None:
    """Go on for as long as a viewer would expect something to happen."""
    for _ in range(ROUNDS):
        at = model.at
        model.forward()
        if model.at == at or has_settled(model.deck):
            return


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("stories", nargs="*", default=[""])
    parser.add_argument("--every", type=int, default=1, help="for the later events; 0 leaves that property out")
    parser.add_argument("--every-crash", type=int, default=1, help="likewise, for the messages of a crashed node")
    parser.add_argument("--seed", type=int, default=0)
    given = parser.parse_args()
    gc.set_threshold(200_000)
    total: Counter[str] = Counter()
    for name in (name for name in scenario_files() if name.startswith(tuple(given.stories))):
        survey = Survey(name)
        if given.every_crash:
            survey.check_crashes(given.every_crash, given.seed)
        if given.every:
            survey.check_later_events(given.every, given.seed)
        total.update(survey.counts, failures=len(survey.failures))
        for failure in survey.failures:
            print(failure, flush=True)
    print(", ".join(f"{count:,} {what}" for what, count in total.items()))
    return int(total["failures"] > 0)


if __name__ == "__main__":
    raise SystemExit(main())
