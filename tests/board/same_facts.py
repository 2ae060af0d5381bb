"""Whether a sequence diagram says what the board says, in the order of time, and only once.

We read the cells of the screen, as a viewer does. Only for the order of time do we ask which events the rows stand for.
"""

import re
from itertools import groupby
from unittest.mock import patch

from consensus_lab.board.drawn import was_drawn
from consensus_lab.board.legend import fate_words
from consensus_lab.board.terminal import Foot, draw_diagram
from consensus_lab.board.terminal.lanes import Lanes
from consensus_lab.board.text import name_in, width_of
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Grid, Tree
from consensus_lab.sim import Reset
from tests.board.whole_picture import cells_of

TAIL = "●"
TIPS = {"arrived": "▶◀", "refused": "▶◀", "lost": "✗", "flying": "▷◁", "held": "▷◁"}
SIGNS = set("│┊ ─━╌·●▶◀▷◁✗■□")
IN_FLIGHT = ("flying", "held")
NUMBERS = (
    r"(?<![\d.])\d+\.[a-z]\d+",  # a ballot
    r"(?<![\d.])\d+\.\d+(?!\d| ?(?:s\b|ms\b|秒|毫秒))",  # a zxid
    r"(?:\bterm|任期) \d+",
    r"\bepoch \d+",
)


class Picture:
    """The diagram of the model's present round."""

    def __init__(self, model, size=(100, 30)):
        self.model = model
        self.scene = model.deck.scene(model.at)
        calls = []
        add_row = Lanes.add_row

        def record(lanes, canvas, row, statuses):
            top = len(canvas.rows)
            add_row(lanes, canvas, row, statuses)
            calls.append((canvas, row, canvas.rows[top:]))
            self.words_left = lanes.words_left

        self.words_left = 0
        with patch.object(Lanes, "add_row", record):
            self.drawing = draw_diagram(model.slide, model.diagram, *size, status="", count="", foot=Foot(1, 1))
        # The rounds are drawn from the bottom up, each on a canvas of its own, and then the older messages in flight.
        parts = [list(part) for _, part in groupby(calls, key=lambda call: id(call[0]))]
        below = [part for part in parts if part[0][1].events[0].fate in IN_FLIGHT and not part[0][1].is_current]
        in_order = [call for part in (*reversed(parts[: len(parts) - len(below)]), *below) for call in part]
        self.lines_of_rows = [(row, [[cell.text for cell in line] for line in lines]) for _, row, lines in in_order]
        self.events = [(y, event) for y, (row, _) in enumerate(self.lines_of_rows) for event in row.events]
        self.xs = {spot.what: spot.x + spot.width // 2 for spot in self.drawing.spots}
        first_row = self.drawing.spots[0].y + 1
        rows = cells_of(self.drawing)[first_row : self.drawing.words]
        thought = tr("{node} thinks: {text}", node="", text="").strip()
        self.rows = rows[: next((y for y, row in enumerate(rows) if thought in "".join(row)), None)]
        # The rows of the round, and below them the messages in flight.
        self.current = self.rows[next((y for y, row in enumerate(self.rows) if "▍" in row), len(self.rows)) :]

    def flaws(self):
        if self.drawing.overflow or not self.current:
            yield "it lacks a part"
        if [node for node in self.xs if node != CLIENT] != list(self.model.world.cast.addresses):
            yield "the lanes are not those of the cast"
        yield from self._missing_messages()
        yield from self._missing_outcomes()
        yield from self._missing_numbers()
        yield from self._misplaced_words()
        yield from self._early_outcomes()
        yield from self._early_ends()
        yield from self._events_of_the_future()
        yield from self._wrong_messages_in_flight()
        yield from self._acts_of_the_dead()
        yield from self._wrong_phases()
        yield from self._repeated_words()

    def _messages(self):
        """Each arrow with its row, and with its true steps, which a fold changes to draw a wave as one arrow."""
        events = self.model.diagram.still.events
        for y, drawn in self.events:
            if drawn.kind != "message":
                continue
            if drawn.fate in IN_FLIGHT:
                yield y, drawn
            else:
                of_round = self.model.diagram.still._all_events(events.round_of[drawn.ended])
                key = (drawn.serial, drawn.to, drawn.value)
                yield y, next((each for each in of_round if (each.serial, each.to, each.value) == key), drawn)

    def _early_outcomes(self):
        """An outcome stands below what its nodes had received by then. "blocked" also stands below what was sent."""
        messages = list(self._messages())
        for row, outcome in self.events:
            if outcome.kind != "decision":
                continue
            lanes = outcome.among or [outcome.lane]
            steps = self.model.deck.steps
            round_ = self.model.deck.rounds[self.model.diagram.still.events.round_of[outcome.step]]
            own_steps = [index + 1 for index in round_.numbers if steps[index].choice.actor == outcome.lane]
            is_deletion = outcome.chips and outcome.chips[0].look == "gone"
            if is_deletion and own_steps and outcome.step < min(own_steps):
                yield f"order: {outcome.text} stands above all that {outcome.lane} does in its round"
            above = " ".join(event.text for y, event in self.events if y < row and event.lane in lanes)
            for message in (message for y, message in messages if y > row):
                is_cause = message.fate == "arrived" and message.to in lanes and message.ended <= outcome.step
                if outcome.text == tr("blocked"):
                    is_vote = message.lane in lanes and message.step <= outcome.step and message.text not in above
                    is_missed = message.to in lanes and message.fate == "lost" and message.ended <= outcome.step
                    is_cause = is_cause or is_missed or (is_vote and not message.routine)
                if is_cause:
                    yield f"order: {outcome.text} stands above {message.line}"

    def _early_ends(self):
        """A loss stands below its fault, and an arrival below the repair that has let it through."""
        for row, message in self._messages():
            link = (message.lane, message.to)
            for mark in (event for y, event in self.events if y > row and not event.to):
                if not message.step < mark.step <= message.ended:
                    continue
                choice = self.model.deck.steps[mark.step - 1].choice
                is_crash = (mark.kind, mark.lane, mark.on, mark.name) == ("down", message.to, True, "")
                is_reset = isinstance(choice, Reset) and {choice.sender, choice.to} == set(link)
                if message.fate == "lost" and (is_crash or is_reset or link in mark.cuts):
                    yield f"loss: {message.line} stands above its fault, {mark.line}"
                before = self.model.diagram.still.events.world_after(mark.step - 1)
                if message.fate == "arrived" and mark.kind == "cut" and before.network.is_cut(link):
                    yield f"repair: {message.line} arrives above {mark.line}"

    def _events_of_the_future(self):
        round_of = self.model.diagram.still.events.round_of
        for _, event in self.events:
            has_ended = event.to and event.fate not in IN_FLIGHT
            if round_of[event.ended if has_ended else event.step] > self.model.at:
                yield f"future: {event.line}"

    def _wrong_messages_in_flight(self):
        """The diagram has exactly the messages in flight that a crash of their sender would spare."""
        flight = self.model.world.network.flight
        details = self.model.details and not self.model.slide.question
        drawn = [envelope for envelope in flight if was_drawn(self.model.deck, self.model.at, envelope, details)]
        expected = {(envelope.sender, envelope.to, repr(envelope.message)) for envelope in drawn}
        found = {(event.lane, event.to, repr(event.value)) for _, event in self.events if event.fate in IN_FLIGHT}
        links = {message[:2] for message in found}
        labels = {(event.lane, event.to, type(event.value)) for _, event in self.events if event.fate in IN_FLIGHT}
        for envelope in drawn:  # Two messages with the same label share an arrow.
            if (*envelope.link, type(envelope.message)) not in labels:
                yield f"in flight: {envelope} is missing"
        yield from (f"in flight: nobody has seen {message}" for message in found - expected)
        on_screen = {link for row in self.rows for link in self._links_in(row, "flying")}
        if on_screen - links or (links - on_screen and not any("↓" in row or "↑" in row for row in self.rows)):
            yield f"in flight: the screen has {on_screen}, and not {links}"

    def _links_in(self, row, fate):
        """What a viewer reads from the signs of a row: an arrow from each tail to each tip."""
        senders = [node for node, x in self.xs.items() if row[x] == TAIL]
        receivers = [node for node, x in self.xs.items() if set(row[x - 1 : x + 2]) & set(TIPS[fate])]
        return {(sender, to) for sender in senders for to in receivers}

    def _acts_of_the_dead(self):
        """An arrow that leaves a node below its crash says that it is older, or else that it has not arrived."""
        down = set()
        for row, lines in self.lines_of_rows:
            words = "".join(map("".join, lines))
            for event in row.events:
                if event.kind == "down" and not event.name:
                    down = down | {event.lane} if event.on else down - {event.lane}
            senders = {event.lane for event in row.events if event.to and event.fate == "arrived"}
            dates = [tr("sent before the crash"), tr("sent earlier")]
            dates += [tr("{who} sent it before the crash", who=""), tr("{who} sent it earlier", who="")]
            if senders & down and not any(date in words for date in dates):
                yield f"crash: {words}"

    def _wrong_phases(self):
        phases = self.model.deck.scene(self.model.at, details=True).board.phases
        if not phases or not phases.messages:
            return
        headings = [re.sub(r"^\d\. ?", "", name).upper() for name in phases.names]
        strangers = set()  # the messages of other phases
        for row in self.rows:
            text = "".join(row)
            for heading, names in zip(headings, phases.messages, strict=True):
                if text.rstrip().endswith(f"  {heading}"):
                    strangers = set().union(*phases.messages) - names
            # A heading waits for a row that has room for it. Older messages in flight stand under none.
            has_room = text.endswith(" " * (max(map(width_of, headings)) + 3)) or text.rstrip().endswith(
                tuple(headings)
            )
            is_old = self._links_in(row, "flying") and "▍" not in row
            label = "".join(row[self.words_left :]).split("  ")[0]
            words = {word.replace("vote", "Notification") for word in re.findall("[A-Za-z]+", label)}
            if TAIL in row and has_room and not is_old and words & strangers:
                yield f"phase: {text}"

    def _repeated_words(self):
        """A story that ends blocked says so itself. A thought is left out only if the caption has all its numbers."""
        slide = self.model.slide
        screen = "".join(self.drawing.plain().split())
        is_narrated = slide.frame.is_whole_story and slide.narration and self.scene.stuck.startswith("Blocked")
        if self.scene.stuck and ("".join(self.scene.stuck.split()) in screen) == bool(is_narrated):
            yield f"words: {self.scene.stuck}"
        thought = self.scene.bubble
        if thought and thought.is_thought and "".join(thought.text.split()) not in screen:
            caption = f"{slide.sentence} {slide.narration} {self.scene.stuck}"
            if not all(number in caption for number in re.findall(r"[a-z\d.]*\d", thought.text)):
                yield f"words: the caption does not say {thought.text}"

    def _missing_messages(self):
        for arrow in self.scene.arrows:
            if not any(self._draws(row, arrow) for row in self.current):
                yield f"message: {arrow.sender} -> {arrow.to} {arrow.label} ({arrow.fate})"

    def _draws(self, row, arrow):
        group_of = self.model.world.cast.group_of
        links = self._links_in(row, arrow.fate)
        has_ends = any(arrow.sender in (one, group_of(one)) and arrow.to in (to, group_of(to)) for one, to in links)
        words = "".join(row[self.words_left :])
        is_renamed = arrow.label in self.scene.board.on_arrows.values()
        has_name = is_renamed or any(name in words for name in (name_in(arrow.label), arrow.technical_name))
        return has_ends and has_name

    def _missing_outcomes(self):
        text = "\n".join("".join(row) for row in self.current)
        for outcome in self._outcomes_on_the_board():
            if outcome.removeprefix("✗ ") not in text and not re.search(
                r"[■□].* … ", text
            ):  # A long list names only its ends.
                yield f"outcome: {outcome}"

    def _outcomes_on_the_board(self):
        body, old = self.scene.board.body, self.model.deck.scene(self.model.at - 1).board.body
        if isinstance(body, Tree):
            gone = [path for path, item in body.items.items() if item.chip.look == "gone"]
            yield from (body.items[path].chip.text for path in gone if old.items.get(path) != body.items[path])
        if not (isinstance(body, Grid) and isinstance(old, Grid)):
            return
        old = old.in_fact or old
        old_cells = {(row, chip.text, chip.look) for (row, _), chip in old.cells.items()}
        for (row, _), chip in body.cells.items():
            is_outcome = chip.look in ("solid", "gone") or chip.text == tr("blocked")
            if is_outcome and row in self.xs and (row, chip.text, chip.look) not in old_cells:
                yield chip.text
        old_feet = {column.foot.text for column in old.columns.values()} | {group.caption.text for group in old.groups}
        feet = [column.foot for column in body.columns.values() if column.foot.tone != "grey"]
        feet += [group.caption for group in body.groups if group.caption.look == "solid"]
        yield from (foot.text for foot in feet if foot.text not in old_feet)

    def _missing_numbers(self):
        bubble = self.scene.bubble
        thought = bubble.text if bubble and bubble.is_thought else ""
        picture = "\n".join("".join(row) for row in self.rows)
        for caption in (self.model.deck.sentence(self.model.at), thought):
            for sentence in re.split(r"(?<=[.!?]) |。", caption):
                for pattern in NUMBERS:
                    numbers = set(re.findall(pattern, sentence))
                    missing = [number for number in sorted(numbers) if number not in picture]
                    if len(numbers) > 1 and missing:
                        yield f"number: {missing} of {sentence!r}"

    def _misplaced_words(self):
        """The lanes hold only signs, which agree with the row's events. The words begin in their arrow's own row."""
        left = min(self.xs.values())
        for row, (line, *_) in self.lines_of_rows:
            text = "".join(line)
            event = row.events[0]
            if not SIGNS.issuperset(line[left : self.words_left]) or not line[self.words_left].strip():
                yield f"words: they are not in their column: {text}"
            links = {(each.lane, each.to) for each in row.events if each.to not in ("", each.lane)}
            if event.to and self._links_in(line, event.fate) != links:
                yield f"arrow: its signs do not say {links}: {text}"

    def arrows_without_their_words(self):
        """The arrows whose own row lacks a part of their label, or their fate."""
        for row, lines in self.lines_of_rows:
            event = row.events[0]
            words = "".join(lines[0][self.words_left :])
            is_whole = words.startswith(event.text) and fate_words().get(event.fate, "") in words
            if event.to and (len(lines) > 1 or not is_whole):
                yield "".join(lines[0])
