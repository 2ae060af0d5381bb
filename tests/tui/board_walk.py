"""A seeded walk over the board: its keys, the entries of its menus, its dialogs, and the slides of a lecture.

The walk looks at what is open, and chooses among the things on offer there. So it reaches an entry on the third level
of a menu about as often as a teacher does. All keys go through the real app, and a seed always gives the same walk.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from random import Random

from textual import events

from consensus_lab.board.lectures import is_lecture
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.board.lecture import SlideScreen, Talk
from consensus_lab.tui.board.menus import PAGE, Menu, SplitMenu
from consensus_lab.tui.board.sheet import Canvas
from consensus_lab.tui.board.what_if import Line
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.screens.dialog import AskNumber, ChooseDialog, Dialog, SearchDialog
from tests.tui.random_walk import stop_playing
from tests.tui.screens import nothing_is_ready, screen_text, settled, without_frames

Weights = Mapping[str, float]
BOARD_KEYS: Weights = {
    "right": 24, "left": 7, "escape": 9, "end": 2, "home": 1, "enter": 1, "comma": 0.5, "full_stop": 0.5, "v": 0.2,
    "w": 12, "c": 7, "x": 7, "p": 2, "P": 2, "h": 1, "t": 3, "s": 3, "colon": 2, "n": 0.5, "click": 4,
    "l": 3, "d": 1.5, "M": 1, "tab": 1, "down": 0.5, "up": 0.5, "e": 1.5, "plus": 0.2, "minus": 0.2,
    "b": 2, "m": 0.5, "i": 0.5, "question_mark": 0.5, "greater_than_sign": 1.5, "less_than_sign": 1.5,
    "R": 0.3, "T": 0.2, "ctrl+s": 0.4, "W": 0.2, "E": 0.2, "S": 0.2,
}  # fmt: skip
LECTURE_KEYS: Weights = {**BOARD_KEYS, "w": 20, "right_square_bracket": 3, "left_square_bracket": 1}
QUESTION_KEYS: Weights = {"1": 2, "2": 2, "right": 3, "escape": 1, "left": 1, "l": 1, "c": 2, "x": 1, "w": 1}
SLIDE_KEYS: Weights = {"right": 3, "left": 1, "right_square_bracket": 5, "1": 1, "question_mark": 0.3}
STEP_KEYS: Weights = {"right": 4, "left": 4, "c": 1, "x": 1, "down": 1, "enter": 1, "e": 6}
OTHER_KEYS: Weights = {"right": 2, "left": 1, "down": 1, "escape": 3}
"""For any other screen, such as a text to read, or two runs side by side."""


class BoardWalk:
    """One walk. `met` counts the kinds of things that it has used, and `keys` lists what it has pressed."""

    def __init__(self, name: str, seed: int) -> None:
        talk = Talk(name) if is_lecture(name) else None
        session = next(sessions[0] for sessions in talk.sessions if sessions) if talk else open_session(name)
        self.app = SteppingApp(session, view="board", talk=talk)
        self.chance = Random(f"{name} {seed}")
        self.keys: list[str] = []
        self.met: Counter[str] = Counter()

    async def take(self, moves: int, size: tuple[int, int]) -> None:
        """Make so many moves. An error gets a note with the keys that have led to it."""
        app = self.app
        try:
            with without_frames():
                async with app.run_test(size=size) as pilot:
                    await settled(app, pilot)
                    stop_playing(app)
                    for key in self._keys(moves):
                        await self._press(key)
                        if app._exception is not None:
                            break  # `run_test` raises it
                        self._check()
                    else:
                        await settled(app, pilot)
                        assert screen_text(app).strip()
        except Exception as error:
            error.add_note(f"The keys: {' '.join(self.keys)}")
            raise

    def _keys(self, moves: int) -> Iterator[str]:
        talk = self.app.talk
        if talk:
            places = [place for place, part in enumerate(talk.lecture.parts) if part.playable_what_ifs]
            yield from ["right_square_bracket"] * self.chance.choice(places or range(len(talk.runs)))
        elif self.app.session.open_questions and self.chance.random() < 0.5:
            yield "end"  # It stops at the first question.
        for _ in range(moves):
            yield from self._move()

    def _move(self) -> list[str]:
        """The keys for one of the things that the screen offers now."""
        app = self.app
        if isinstance(app.screen, Dialog):
            self.met["dialog"] += 1
            return self._move_in_dialog(app.screen)
        if isinstance(app.screen, SlideScreen):
            self.met["slide"] += 1
            return self._one_of(SLIDE_KEYS)
        if app.screen is app.stepping:
            self.met["step view"] += 1
            return self._one_of(STEP_KEYS)
        if app.screen is not app.board:
            return self._one_of(OTHER_KEYS)
        if app.board.menu is not None:
            return self._move_in_menu(app.board.menu)
        if app.rounds.asking is not None:
            self.met["question"] += 1
            return self._one_of(QUESTION_KEYS)
        self.met["diagram"] += app.rounds.shows_diagram
        self.met["prepared what-if"] += bool(app.talk and app.talk.title_on_board)
        return self._one_of(LECTURE_KEYS if app.talk else BOARD_KEYS)

    def _one_of(self, weights: Weights) -> list[str]:
        return self.chance.choices(list(weights), list(weights.values()))

    def _move_in_menu(self, menu: Menu) -> list[str]:
        chance = self.chance
        if chance.random() < 0.04:
            return ["escape"]
        if isinstance(menu, Line):
            self.met["typed line"] += 1
            if menu.mistake or not menu.examples:
                return ["escape"]
            if chance.random() < 0.3:
                return ["ctrl+u", *f"crash {chance.choice(self.app.rounds.world.cast.addresses)}", "enter"]
            return [*["tab"] * chance.randrange(3), *["down"] * chance.randint(1, len(menu.examples)), "enter"]

        self.met["menu"] += 1
        # Seven menus lie behind "other faults", and a lecturer mostly chooses what the lecture has prepared.
        prepared = {offer.text for offer in self.app.talk.offers()} if self.app.talk else set()
        favorites = {*prepared, "other faults …"}
        weights = [5 if entry.text in favorites else 1 for entry in menu.entries]
        (place,) = chance.choices(range(len(menu.entries)), weights)
        keys = [] if place in menu.page else ["right"] * ((place - menu.pointed) % len(menu.entries))
        keys.append(str(place % PAGE + 1))
        return [*keys, "enter"] if isinstance(menu, SplitMenu) else keys

    def _move_in_dialog(self, dialog: Dialog) -> list[str]:
        chance = self.chance
        if isinstance(dialog, AskNumber):
            return [*str(chance.randrange(40)), "enter"]
        if not isinstance(dialog, ChooseDialog) or chance.random() < 0.1:
            return self._one_of(OTHER_KEYS)
        typed = chance.sample("aeiost", chance.randrange(2)) if isinstance(dialog, SearchDialog) else []
        return [*typed, *["down"] * chance.randrange(min(len(dialog.entries), 8) + 1), "enter"]

    async def _press(self, key: str) -> None:
        app = self.app
        if key == "click":
            scene = app.rounds.slide.scene
            parts = [*(card.name for card in scene.cards), *scene.arrows, self.chance.randint(0, app.rounds.at)]
            part = self.chance.randrange(len(parts))
            self.keys.append(f"click:{part}")
            app.board.post_message(Canvas.Picked(parts[part]))
        else:
            self.keys.append(key)
            app.post_message(events.Key("space" if key == " " else key, key if len(key) == 1 else None))
        await nothing_is_ready()
        await app.workers.wait_for_complete()
        await nothing_is_ready()

    def _check(self) -> None:
        """A board that goes on may still show something wrong."""
        app = self.app
        assert app.return_code is None, "nothing that was pressed leaves the app"
        if app.screen is not app.board:
            return
        model, session = app.rounds, app.session
        deck = model.deck
        assert [id(step) for step in deck.steps] == [id(step) for step in session.steps], "the deck is of its branch"
        assert 0 <= model.at <= deck.last
        self.met["fault taken back"] += self.keys[-1] == "escape" and session.notice.startswith("Taken back")
