"""Whether a sequence diagram says what the board says, in the order of time, and only once.

We read the cells of the screen, as a viewer does. Only for the order of time do we ask which events the rows stand for.
"""

import re
from unittest.mock import Mock, patch

from consensus_lab.board.legend import fate_words
from consensus_lab.board.terminal import Foot, draw_diagram
from consensus_lab.board.terminal.sequence import Lanes
from consensus_lab.board.text import name_in
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Grid, Tree
from consensus_lab.sim import Reset
from tests.board.whole_picture import cells_of

TAILS = set("●○")
TIPS = {"arrived": "▶◀", "refused": "⊘", "lost": "✗", "flying": "▷◁✂", "held": "▷◁✂"}
LINES = set("─━╌")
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
        draw = Mock(side_effect=Lanes.draw)
        with patch.object(Lanes, "draw", lambda *arguments: draw(*arguments)):
            self.drawing = draw_diagram(model.slide, model.diagram, *size, status="", count="", foot=Foot(1, 1))
        # The rounds are drawn from the bottom up.
        rows_of_strokes = [row for call in reversed(draw.call_args_list) for row in call.args[2]]
        self.events = [(y, stroke.event) for y, row in enumerate(rows_of_strokes) for stroke in row]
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
        if set(self.xs) != set(self.model.world.cast.addresses):
            yield "a node has no lane"
        yield from self._missing_messages()
        yield from self._missing_outcomes()
        yield from self._missing_numbers()
        yield from self._misplaced_labels()
        yield from self._early_outcomes()
        yield from self._early_ends()
        yield from self._events_of_the_future()
        yield from self._stray_messages_in_flight()
        yield from self._wrong_phases()
        yield from self._repeated_words()

    def _messages(self):
        """Each arrow with its row, and with its true steps, which a fold changes to draw a wave as one arrow."""
        events = self.model.diagram.still.events
        for y, drawn in self.events:
            if drawn.to and drawn.fate in ("flying", "held"):
                yield y, drawn
            elif drawn.to:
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
            has_ended = event.to and event.fate not in ("flying", "held")
            if round_of[event.ended if has_ended else event.step] > self.model.at:
                yield f"future: {event.line}"

    def _stray_messages_in_flight(self):
        round_of = self.model.diagram.still.events.round_of
        group_of = self.model.world.cast.group_of
        flying = [arrow for arrow in self.scene.arrows if arrow.fate in ("flying", "held")]
        of_board = {(group_of(arrow.sender), group_of(arrow.to), arrow.kind) for arrow in flying}
        for _, event in self.events:
            is_old = event.fate in ("flying", "held") and round_of[event.step] < self.model.at
            if is_old and (group_of(event.lane), group_of(event.to), type(event.value)) not in of_board:
                yield f"in flight: {event.line}"

    def _wrong_phases(self):
        phases = self.model.deck.scene(self.model.at, details=True).board.phases
        if not phases or not phases.messages:
            return
        headings = [re.sub(r"^\d\. ?", "", name).upper() for name in phases.names]
        strangers = set()  # the messages of other phases
        for row in self.rows:
            text = "".join(row)
            for heading, names in zip(headings, phases.messages, strict=True):
                if text.startswith(f" {heading} "):
                    strangers = set().union(*phases.messages) - names
            is_arrow = set(row) & {*TAILS, *"╭╮↻"} and "↻ " + tr("a message to itself") not in text
            words = {word.replace("vote", "Notification") for word in re.findall("[A-Za-z]+", text)}
            if is_arrow and words & strangers:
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

    def _xs_of(self, name):
        return [self.xs[node] for node in self.model.world.cast.groups.get(name, [name])]

    def _missing_messages(self):
        texts = ["".join(row) for row in self.current]
        for arrow in self.scene.arrows:
            if CLIENT in (arrow.sender, arrow.to):
                is_drawn = any(("→" if arrow.sender == CLIENT else "←") in text for text in texts)
            else:
                is_drawn = any(self._draws(y, arrow, texts) for y in range(len(texts)))
            if not is_drawn:
                yield f"message: {arrow.sender} -> {arrow.to} {arrow.label} ({arrow.fate})"

    def _draws(self, y, arrow, texts):
        row = self.current[y]
        has_tail = any(row[x] in TAILS for x in self._xs_of(arrow.sender))
        has_tip = any(set(row[x - 1 : x + 2]) & set(TIPS[arrow.fate]) for x in self._xs_of(arrow.to))
        # A label above an arrow also holds for the arrows right below, if they begin where it hooks on.
        tails = [x for x, cell in enumerate(row) if cell in TAILS]
        words = texts[y]
        for above in range(y - 1, -1, -1):
            cells = {self.current[above][x] for x in tails}
            if cells & set("╭╮"):
                words += texts[above]
            if not cells & TAILS:
                break
        is_renamed = arrow.label in self.scene.board.on_arrows.values()
        has_name = is_renamed or any(name in words for name in (name_in(arrow.label), arrow.technical_name))
        return has_tail and has_tip and has_name

    def _missing_outcomes(self):
        text = "\n".join("".join(row) for row in self.current)
        for outcome in self._outcomes_on_the_board():
            if outcome not in text and not re.search(r"▐.* … |✗.* … ", text):  # A long list names only its ends.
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

    def _misplaced_labels(self):
        for y, row in enumerate(self.rows):
            text = "".join(row)
            if LINES & set(row) and TAILS & set(row):
                for node, x in self.xs.items():
                    if row[x] not in {*LINES, *TAILS, *"".join(TIPS.values()), *"│┊ "}:
                        yield f"label: it covers the lane of {node}: {text}"
            elif re.search("[╭╮]", text):
                hook = row.index("╭" if "╭" in row else "╮")
                if self.rows[y + 1][hook] not in TAILS and "↓" not in self.rows[y + 1]:
                    yield f"label: it is not tied to a sender: {text}"
                has_room = sorted(self.xs.values())[1] - min(self.xs.values()) > 10
                if has_room and any(f"({fate_words()[fate]})" in text for fate in ("lost", "refused")):
                    yield f"label: its fate stands over the lanes: {text}"
