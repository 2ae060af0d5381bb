"""The keys of the steps. The bindings and the help screens are made from them."""

import os
import sys

from textual.binding import Binding, BindingType

from consensus_lab.language.sentences import tr
from consensus_lab.tui.keys import HELP, LEAVE, Groups, Key, bindings_for, every_key, of_step_view


def may_be_mac_keyboard() -> bool:
    """Terminals on a Mac send Cmd+Left as Ctrl-A, also to another machine. There Ctrl-A must not select everything."""
    return sys.platform == "darwin" or os.environ.get("TERM_PROGRAM") == "vscode" or "SSH_CONNECTION" in os.environ


def _common_keys() -> tuple[Key, ...]:
    return (
        Key("down", "scroll(1)", "↓", tr("scroll down")),
        Key("up", "scroll(-1)", "↑", tr("scroll up")),
        Key("o", "start_page", "o", tr("go to the start page")),
        *of_step_view("T"),
        HELP,
        LEAVE,
    )


def step_keys() -> Groups:
    keys = (
        Key("enter,space,right,pagedown", "forward", "⏎ → ␣", tr("go on")),
        Key("left,pageup,backspace,p", "back", "←", tr("go back")),
        Key("", "", "1 2 3", tr("choose a move, an answer or a step")),
        Key("n", "skip", "n", tr("skip the rest of this run, or this question")),
        Key("e", "typing(True)", "e", tr("type in the step's shell")),
        Key("escape,l", "contents", "esc", tr("list the steps of this lesson")),
        *_common_keys(),
    )
    return {tr("The steps of a lesson"): keys}


def writing_keys() -> Groups:
    """The keys of the first group have no actions here, because the editor takes them first."""
    in_editor = (
        Key("", "", "Ctrl-R", tr("run your rule, and its tests")),
        Key("", "", "esc", tr("leave the editor, so that the keys below work")),
        Key("", "", "tab shift-tab", tr("indent more, or less")),
        Key("", "", "Ctrl-Z Ctrl-Y", tr("undo, and redo")),
        Key("", "", "F7" if may_be_mac_keyboard() else "Ctrl-A F7", tr("select everything")),
        Key("", "", "pgup pgdn", tr("scroll the text above the editor")),
    )
    outside = (
        Key("enter", "forward", "⏎", tr("edit your rule, or go on if it has passed")),
        Key("e", "edit", "e", tr("edit your rule")),
        Key("ctrl+r,f5", "run", "Ctrl-R", tr("run your rule, and its tests")),
        Key("x", "start_over", "x", tr("start over, which can be undone")),
        Key("v", "versions", "v", tr("show the earlier versions of your rule, to bring one back")),
        Key("t", "show('task')", "t", tr("show the task")),
        Key("u", "show('calls')", "u", tr("show what you can use")),
        Key("h", "show('hints')", "h", tr("show the hints, or one more")),
        Key("s", "show('solution')", "s", tr("show our version of the rule")),
        Key("r", "show('result')", "r", tr("show the result of the tests")),
        Key("b", "show('board')", "b", tr("show the board")),
        Key("f", "run_until_it_breaks", "f", tr("after a failed test, find a run in which your rule does harm")),
        Key("right,space", "round(1)", "→", tr("the next round on the board")),
        Key("left", "round(-1)", "←", tr("the previous round on the board")),
        Key("pagedown", "turn_page(1)", "pgdn", tr("scroll down by a page")),
        Key("pageup", "turn_page(-1)", "pgup", tr("scroll up by a page")),
        Key("n", "leave('next')", "n", tr("skip to the next step")),
        Key("p", "leave('back')", "p", tr("go back")),
        Key("l", "leave('contents')", "l", tr("list the steps of this lesson")),
        *_common_keys(),
    )
    return {tr("In the editor"): in_editor, tr("Outside the editor"): outside}


def prediction_keys() -> Groups:
    keys = (
        Key("", "", "1 2 3", tr("choose an answer")),
        Key("enter,space", "forward", "⏎", tr("go on")),
        Key("right", "round(1)", "→", tr("the next round on the board")),
        Key("left", "round(-1)", "←", tr("the previous round on the board")),
        Key("x", "start_over", "x", tr("start over, which can be undone")),
        Key("ctrl+z", "undo", "Ctrl-Z", tr("bring your answers back")),
        Key("n", "skip", "n", tr("skip to the next step")),
        Key("p", "back", "p", tr("go back")),
        Key("escape,l", "leave('contents')", "l", tr("list the steps of this lesson")),
        *_common_keys(),
    )
    return {tr("The steps of a lesson"): keys}


def bindings_of(groups: Groups) -> list[BindingType]:
    bindings = bindings_for(groups)
    if all(key.keys != "ctrl+z" for key in every_key(groups)):
        bindings.append(Binding("ctrl+z", "app.explain_undo"))
    return bindings + [Binding(digit, f"choose({digit})") for digit in "0123456789"]
