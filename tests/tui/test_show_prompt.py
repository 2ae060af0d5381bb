"""The prompt and the menus of `zk show`, with a mock for the real servers."""

from queue import SimpleQueue
from unittest.mock import Mock

import pytest

from consensus_lab.tui.live.app import LiveApp
from tests.tui.screens import on_screen, screen_text, settled
from tests.tui.test_live import live


@pytest.mark.long
@on_screen
async def test_typing_closes_a_long_answer_and_the_menu_pauses_no_server_that_is_down() -> None:
    session, real = live(), Mock(said=SimpleQueue(), waiting="", failure="")
    _, *others = session.start.cast.addresses
    real.roles.return_value, real.states.return_value = "", [(False, False), *[(True, False)] * len(others)]
    app = LiveApp(session, real=real, warnings=["Mind this."], view="board")
    async with app.run_test(size=(80, 24)) as pilot:
        await settled(app, pilot)
        real.said.put("a line of help\n" * 9)
        app.look()
        await settled(app, pilot)
        assert "esc closes" in screen_text(app)
        await pilot.press(*"quiz", "enter")
        real.enter.assert_called_once_with("quiz")
        await pilot.press("escape", "p")
        assert [offer.text for offer in app.board.menu.entries] == [f"pause {node}" for node in others]
        await pilot.press("escape")
        assert "Mind this." in screen_text(app)


@on_screen
async def test_an_answer_that_is_longer_than_a_line_is_wrapped_above_the_prompt() -> None:
    real = Mock(said=SimpleQueue(), waiting="", failure="")
    real.roles.return_value = ""
    answer = "expire needs the id of a session or the path of an ephemeral node; `sessions` lists both"
    app = LiveApp(live(), real=real, view="board")
    async with app.run_test(size=(80, 24)) as pilot:
        await settled(app, pilot)
        real.said.put(answer)
        app.look()
        await settled(app, pilot)
        assert app.screen is app.board
        assert answer in " ".join(screen_text(app).split())
