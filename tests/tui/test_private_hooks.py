"""The screen overrides three private methods of Textual. An override whose original is gone does nothing, silently."""

from __future__ import annotations

import inspect

import pytest
from textual.app import App
from textual.command import CommandPalette


@pytest.mark.parametrize(
    ("owner", "name", "call"),
    [
        (App, "_handle_exception", "self._handle_exception("),
        (CommandPalette, "_refresh_command_list", "self._refresh_command_list("),
        (CommandPalette, "_action_command_list", "command_list('"),
    ],
)
def test_the_installed_textual_still_has_and_calls_the_method(owner: type, name: str, call: str) -> None:
    assert name in vars(owner)
    assert call in inspect.getsource(inspect.getmodule(owner))
