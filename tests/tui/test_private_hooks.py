"""The screen overrides a private method of Textual. An override whose original is gone does nothing, silently."""

import asyncio
import inspect

from textual.app import App
from textual.widgets import TextArea

from consensus_lab.tui.textual_fixes import KeysInOrder


def test_the_installed_textual_still_has_and_calls_the_method() -> None:
    assert "_handle_exception" in vars(App)
    assert "self._handle_exception(" in inspect.getsource(App)


def test_a_text_area_still_keeps_its_bindings_where_the_editor_of_the_steps_looks_them_up() -> None:
    assert [binding.action for binding in TextArea()._bindings.key_to_bindings["ctrl+z"]] == ["undo"]


def test_a_pilot_starts_tasks_as_the_real_application_does() -> None:
    factories = []

    class Probe(KeysInOrder):
        def on_mount(self) -> None:
            factories.append(asyncio.get_running_loop().get_task_factory())
            self.exit()

    async def with_pilot() -> None:
        async with Probe().run_test():
            pass

    asyncio.run(Probe().run_async(headless=True))
    asyncio.run(with_pilot())
    in_real_use, under_test = factories
    assert under_test is in_real_use
