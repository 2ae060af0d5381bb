"""Whether a sequence diagram says what the board says. We read the cells of the screen, as a viewer does."""

import re

from consensus_lab.board.legend import fate_words
from consensus_lab.board.terminal import Foot, draw_diagram
from consensus_lab.board.text import name_in
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Grid, Tree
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
        self.drawing = draw_diagram(model.slide, model.diagram, *size, status="", count="", foot=Foot(1, 1))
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
        yield from self._wrong_phase()

    def _wrong_phase(self):
        """A fold may span several phases."""
        phases = self.scene.board.phases
        if phases and self.model.deck.rounds[self.model.at].opener != "fold":
            names = [re.sub(r"^\d\. ?", "", name).upper() for name in phases.names]
            rows = self.rows[: len(self.rows) - len(self.current) + 1]
            headings = [name for row in rows for name in names if "".join(row).startswith(f" {name} ")]
            if headings[-1:] not in ([], [names[phases.current]]):
                yield f"phase: {headings[-1]}"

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
