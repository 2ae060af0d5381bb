"""Whether a sequence diagram says what the board says, in the order of time, and only once.

We read the cells of the screen, as a viewer does. Only for the order of time do we ask which events the rows stand for.
"""

import re
from itertools import pairwise
from unittest.mock import patch

from consensus_lab.board.drawn import was_drawn
from consensus_lab.board.legend import fate_words
from consensus_lab.board.terminal import Foot, draw_diagram
from consensus_lab.board.terminal.growing import _Painter
from consensus_lab.board.terminal.lanes import Lanes
from consensus_lab.board.text import name_in
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.stuck import named_in
from consensus_lab.presentation.picture import Grid, Tree
from consensus_lab.sim import Reset
from tests.board.whole_picture import cells_of

TAIL = "●"
TIPS = {"arrived": "▶◀", "refused": "▶◀", "lost": "✗", "flying": "▷◁", "held": "▷◁"}
SIGNS = set("│┊ ─━╌·●▶◀▷◁✗■□")
IN_FLIGHT = ("flying", "held")
NEWS = ("decision", "timeout", "down")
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
        self.size = size
        self.scene = model.deck.scene(model.at)
        calls = []
        laid_out = []  # the numbers of the rounds, from the bottom up
        add_row = Lanes.add_row
        lines_of_round = _Painter._lines_of_round

        def begin_round(painter, at, *arguments):
            laid_out.append(at)
            return lines_of_round(painter, at, *arguments)

        def record(lanes, canvas, row, statuses):
            top = len(canvas.rows)
            add_row(lanes, canvas, row, statuses)
            calls.append((laid_out[-1], row, canvas.rows[top:]))
            self.words_left = lanes.words_left

        self.words_left = 0
        with patch.object(Lanes, "add_row", record), patch.object(_Painter, "_lines_of_round", begin_round):
            self.drawing = draw_diagram(model.slide, model.diagram, *size, status="", count="", foot=Foot(1, 1))
        in_order = sorted(calls, key=lambda call: call[0])
        self.rounds = [at for at, _, _ in in_order]  # of each row
        self.first_round = min(laid_out, default=0)
        self.lines_of_rows = [(row, [[cell.text for cell in line] for line in lines]) for _, row, lines in in_order]
        self.events = [(y, event) for y, (row, _) in enumerate(self.lines_of_rows) for event in row.events]
        self.xs = {spot.what: spot.x + spot.width // 2 for spot in self.drawing.spots}
        first_row = self.drawing.spots[0].y + 1
        rows = cells_of(self.drawing)[first_row : self.drawing.words]
        thought = tr("{node} thinks: {text}", node="", text="").strip()
        remarks = [y for y, row in enumerate(rows) if thought in "".join(row) or "".join(row).lstrip().startswith("▷ ")]
        self.rows = rows[: min(remarks, default=None)]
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
        yield from self._arrows_in_wrong_rounds()
        yield from self._halves_of_delayed_messages()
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

    def _arrows_in_wrong_rounds(self):
        """An arrow leaves in the round that has sent it.

        Only one that ends in the very next round may stand there, if its sender has no news between the two.
        """
        round_of = self.model.diagram.still.events.round_of
        for y, message in self._messages():
            _, lines = self.lines_of_rows[y]
            sent_in = round_of[message.step]
            if TAIL not in lines[0] or sent_in == self.rounds[y]:
                continue
            marks = [event for above, event in self.events if above < y and event.lane == message.lane]
            news = [mark for mark in marks if mark.kind in NEWS and mark.step > message.step]
            has_outlived_sender = message.fate != "lost" or any(round_of[mark.step] == sent_in for mark in news)
            news = [mark for mark in news if mark.kind != "down" or has_outlived_sender]
            if message.fate in IN_FLIGHT or self.rounds[y] != sent_in + 1 or news:
                yield f"round: {message.line} is sent in round {sent_in}, and drawn in round {self.rounds[y]}"

    def _halves_of_delayed_messages(self):
        """A message that ends with a mark has one hollow arrow above it. The mark names its sender and that round."""
        departures = [(y, event) for y, event in self.events if event.is_delayed]
        ends = [(y, event) for y, event in self.events if event.sent_in is not None]
        for y, end in ends:
            words = "".join(map("".join, self.lines_of_rows[y][1]))
            if end.lane not in words or (end.sent_in and not re.search(rf" {end.sent_in}\b", words)):
                yield f"delay: its mark lacks the sender or the round: {words}"
            rounds = [self.rounds[above] for above, event in departures if event.serial == end.serial and above < y]
            if end.sent_in >= self.first_round and end.to != end.lane and rounds != [end.sent_in]:
                yield f"delay: {end.line} is sent in round {end.sent_in}, and has arrows in {rounds}"
        ended = {end.serial for _, end in ends}
        yield from (f"delay: {event.line} never ends" for _, event in departures if event.serial not in ended)

    def _wrong_messages_in_flight(self):
        """The diagram has exactly the messages in flight that a crash of their sender would spare."""
        flight = self.model.world.network.flight
        details = self.model.details and not self.model.slide.question
        drawn = [envelope for envelope in flight if was_drawn(self.model.deck, self.model.at, envelope, details)]
        expected = {(envelope.sender, envelope.to, repr(envelope.message)) for envelope in drawn}
        hollow = [event for _, event in self.events if event.fate in IN_FLIGHT]
        flying = [event for event in hollow if not (event.is_delayed or event.is_unseen)]
        found = {(event.lane, event.to, repr(event.value)) for event in flying}
        links = {(event.lane, event.to) for event in hollow}
        labels = {(event.lane, event.to, type(event.value)) for event in flying}
        still = self.model.diagram.still
        in_flight = still.in_flight(self.model.at)
        above = [event for event in in_flight if still.events.round_of[event.step] < self.first_round]
        labels |= {(event.lane, event.to, type(event.value)) for event in above}  # The viewer can scroll to them.
        if in_flight and not re.search(rf"▷\D*{len(in_flight)} ", self.drawing.plain()):
            yield f"in flight: no line counts {len(in_flight)} messages"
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
        return {(sender, to) for sender in senders for to in self._tips_in(row, fate)}

    def _tips_in(self, row, fate):
        return {node for node, x in self.xs.items() if set(row[x - 1 : x + 2]) & set(TIPS[fate])}

    def _acts_of_the_dead(self):
        """An arrow that leaves a node below its crash says that it is older, or else that it has not arrived."""
        down = set()
        for row, lines in self.lines_of_rows:
            words = "".join(map("".join, lines))
            for event in row.events:
                if event.kind == "down" and not event.name:
                    down = down | {event.lane} if event.on else down - {event.lane}
            arrows = [event for event in row.events if event.to and event.sent_in is None]
            senders = {event.lane for event in arrows if event.fate == "arrived"}
            dates = [tr("sent before the crash"), tr("sent earlier")]
            dates += [tr("{who} sent it before the crash", who=""), tr("{who} sent it earlier", who="")]
            if senders & down and not any(date in words for date in dates):
                yield f"crash: {words}"

    def _wrong_phases(self):
        """No heading stands beside a message of another phase. Within a round, the headings never go back."""
        phases = self.model.deck.scene(self.model.at, details=True).board.phases
        if not phases or not phases.messages:
            return
        headings = [re.sub(r"^\d\. ?", "", name).upper() for name in phases.names]
        in_round = []
        for row in self.rows:
            text = "".join(row)
            label = "".join(row[self.words_left :]).split("  ")[0]
            words = {word.replace("vote", "Notification") for word in re.findall("[A-Za-z]+", label)}
            for index, heading in enumerate(headings):
                if not text.rstrip().endswith(f"  {heading}"):
                    continue
                if TAIL in row and words & (set().union(*phases.messages) - phases.messages[index]):
                    yield f"phase: {text}"
                if "▍" in row:
                    in_round.append(index)
        if in_round != sorted(in_round):
            yield f"phase: the round goes back: {in_round}"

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
            if arrow.fate in IN_FLIGHT:  # It stands in the round that has sent it, which may be out of sight.
                is_drawn = self._has(self.rows, arrow) or self._has(self._rows_of_tall_window(), arrow)
            else:
                is_drawn = self._has(self.current, arrow)
            if not is_drawn:
                yield f"message: {arrow.sender} -> {arrow.to} {arrow.label} ({arrow.fate})"

    def _rows_of_tall_window(self):
        width, _ = self.size
        return Picture(self.model, (width, 200)).rows

    def _has(self, rows, arrow):
        return any(self._draws(row, below, arrow) for row, below in pairwise([*rows, []]))

    def _draws(self, row, below, arrow):
        group_of = self.model.world.cast.group_of
        links = self._links_in(row, arrow.fate)
        if TAIL not in row:  # The mark for the end of a delayed message names its senders, perhaps in a second line.
            is_wrapped = below[self.words_left : self.words_left + 1] == [" "]
            senders = named_in("".join([*row, *(below if is_wrapped else [])]), list(self.xs))
            links = {(sender, to) for sender in senders for to in self._tips_in(row, arrow.fate)}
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
            if event.sent_in is not None:
                if TAIL in line or self._tips_in(line, event.fate) != {each.to for each in row.events}:
                    yield f"mark: its signs do not say who receives it: {text}"
            elif event.to and self._links_in(line, event.fate) != links:
                yield f"arrow: its signs do not say {links}: {text}"

    def arrows_without_their_words(self):
        """The arrows whose own row lacks a part of their label, or their fate."""
        for row, lines in self.lines_of_rows:
            event = row.events[0]
            words = "".join(lines[0][self.words_left :])
            fate = tr("delayed") if event.is_delayed else fate_words().get(event.fate, "")
            is_whole = words.startswith(event.text) and fate in words
            if event.to and event.sent_in is None and (len(lines) > 1 or not is_whole):
                yield "".join(lines[0])
