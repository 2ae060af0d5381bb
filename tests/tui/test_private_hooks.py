"""The screen overrides a private method of Textual. An override whose original is gone does nothing, silently."""

from __future__ import annotations

import inspect

from textual.app import App
from textual.widgets import TextArea


def test_the_installed_textual_still_has_and_calls_the_method() -> None:
    assert "_handle_exception" in vars(App)
    assert "self._handle_exception(" in inspect.getsource(App)


def test_a_text_area_still_keeps_its_bindings_where_the_editor_of_the_steps_looks_them_up() -> None:
    assert [binding.action for binding in TextArea()._bindings.key_to_bindings["ctrl+z"]] == ["undo"]
