"""The keys of all views. The bindings, the footer, the help screen and the command palette are made from them."""

from collections.abc import Sequence
from typing import NamedTuple

from textual.binding import Binding, BindingType

from consensus_lab.language.sentences import tr
from consensus_lab.tui.quiz import VOTING_KEYS


class Key(NamedTuple):
    """One row of the help screen: a key, or several with the same action."""

    keys: str  # Textual's names for them, with commas between
    action: str  # "faster(1)" calls the method `action_faster(1)` of the screen, and "app.quit" a method of the app
    shown: str  # how the help screen writes the key
    does: str  # the explanation on the help screen
    word: str = ""  # its label in the footer; a key without one is left out there


Groups = dict[str, tuple[Key, ...]]
"""The keys of one view, under the headings of its help screen."""

# -- the step view -----------------------------------------------------------------------------------------------------
# The action "model('back')" calls the method `back` of the view's model, which holds the run and the cursor.

GROUPS: Groups = {
    "Time": (
        Key("right,pagedown", "forward", "→", "take the next step (also pgdn)", "step"),
        Key("left,u,pageup", "model('back')", "←", "go back one step (also pgup); nothing is lost", "back"),
        Key("space", "play", "␣", "play or stop; playback waits while there is something to read", "play"),
        Key("plus,equals_sign", "faster(1)", "+", "play faster"),
        Key("minus", "faster(-1)", "-", "play slower"),
        Key("right_square_bracket", "seek(1)", "]", "run to the next fault, decision, new leader or narration"),
        Key("left_square_bracket", "seek(-1)", "[", "go back to the previous one"),
        Key("full_stop", "follow(1)", ".", "skip ahead to the next narration", "story"),
        Key("comma", "follow(-1)", ",", "go back to the previous narration"),
        Key("r", "run_until", "r", "run until a claim holds, or until a message, decision or refusal"),
        Key("B", "breakpoints", "B", "set breakpoints, where playback stops"),
        # Travel stops at the first step, so this huge number means "all the way".
        Key("home", "travel(-1000000000)", "home", "go to the beginning"),
        Key("end", "end", "end", "go to the end of the recorded steps"),
        Key("shift+right", "travel(10)", "shift →", "go forward ten steps"),
        Key("shift+left", "travel(-10)", "shift ←", "go back ten steps"),
        Key("g", "ask_step", "g", "go to a step by its number"),
    ),
    "Choose what happens": (
        Key("down", "model('move', 1)", "↓", "choose the next possible step"),
        Key("up", "model('move', -1)", "↑", "choose the previous one"),
        Key("enter", "take", "⏎", "take the chosen step now", "take"),
        Key("t", "model('fire')", "t", "fire the chosen timer, or the chosen node's first one"),
        Key("w", "model('sync')", "w", "complete the chosen node's disk write (fsync)"),
        Key("s", "model('submit')", "s", "submit the client's next request"),
    ),
    "Faults": (
        # A crash that tears a record in half has no key. The help text refers to the command palette, ^p, for it.
        Key("c", "model('crash')", "c", "crash or restart the chosen node; ^p offers a mid-write crash", "crash"),
        Key("p", "model('pause')", "p", "pause or resume the chosen node"),
        Key("x", "model('of_message', 'drop')", "x", "drop the chosen message"),
        Key("d", "model('of_message', 'duplicate')", "d", "duplicate the chosen message"),
        Key("D", "model('of_message', 'delay')", "D", "delay the chosen message until all others have arrived"),
        Key("k", "cut", "k", "cut the chosen message's link in its direction, or choose a link"),
        Key("h", "model('heal')", "h", "heal that direction, or else the oldest cut"),
        Key("P", "partition", "P", "partition the nodes"),
        Key("H", "model('heal_all')", "H", "heal every link"),
    ),
    "Branches": (
        Key("b", "branches", "b", "show the tree of branches; every history is kept"),
        Key("greater_than_sign", "turn(1)", ">", "go to the next branch"),
        Key("less_than_sign", "turn(-1)", "<", "go to the previous branch"),
        Key("m", "compare", "m", "compare with a branch, the library's class or another protocol"),
        Key("ctrl+s", "save('text')", "^s", "save this branch as a scenario file in this folder"),
        Key("W", "save('trace')", "W", "save this branch as a trace in this folder"),
        Key("E", "save('test')", "E", "save it up to this step as a scenario that is also a pytest test"),
    ),
    "Look": (
        Key("e", "app.change_view", "e", "switch to the board at this moment of the run, and back", "board"),
        Key("n", "model('turn_node', 1)", "n", "choose the next node; 1 to 9 choose a node by position"),
        Key("N", "model('turn_node', -1)", "N", "choose the previous node"),
        Key("y", "why", "y", "ask why, or why not yet, and mark the steps that caused it"),
        Key("i", "claims", "i", "show what each invariant says and whether it holds here"),
        Key("C", "coverage", "C", "coverage: which rules ran, in which states, with which results"),
        Key("v", "view", "v", "show the next pane when they don't all fit"),
        Key("z", "zoom", "z", "maximize or restore the focused pane"),
        Key("f", "fields", "f", "choose which fields the node pane shows"),
        Key("slash", "hide", "/", "hide nodes, or kinds of events"),
        Key("a", "ahead", "a", "show or hide the recorded steps ahead"),
        Key("T", "app.next_theme", "T", "another theme"),
        Key("S", "app.picture", "S", "save a screenshot (SVG) in this folder"),
        Key("tab", "focus_next", "tab", "focus the next pane; every key works in all of them"),
    ),
    "Program": (
        Key("o", "app.catalogue", "o", "open another story"),
        Key("R", "app.reload", "R", "reload the files after an edit, and return to this step"),
        # The argument of `again` says whether to start the debugger.
        Key("A", "app.again(False)", "A", "rerun a trace with your current code to see if it still fails"),
        Key("G", "app.again(True)", "G", "debug a trace at this step or, from its end, where it goes wrong"),
        Key("question_mark,f1", "help", "?", "this page", "help"),
        Key("ctrl+p", "command_palette", "^p", "find any action, possible step, story or theme by name", "palette"),
        Key("ctrl+z", "app.suspend_process", "^z", "suspend to the shell; fg returns here"),
        Key("q", "app.quit", "q", "leave"),
    ),
}

BUILT_IN = ("focus_next", "command_palette")
"""The actions that Textual binds itself. We bind the palette again, because Textual names it only in English."""

FOOTER = ("model('back')", "forward", "play", "follow(1)", "take", "model('crash')", "app.change_view", "help")
"""The actions in the footer of the step view, in their order."""


def every_key(groups: Groups = GROUPS) -> list[Key]:
    """All keys of these groups, in the order of the help screen."""
    return [key for group in groups.values() for key in group]


def bindings(unlisted: Sequence[str] = ()) -> list[BindingType]:
    """The bindings of the step view. The footer leaves out the `unlisted` actions.

    Their labels are translated only once, into the language in which the program starts.
    """
    keys_by_action = {key.action: key for key in every_key() if key.action not in BUILT_IN}
    # Textual's footer shows the bindings in the order of this list.
    actions = [*FOOTER, *(action for action in keys_by_action if action not in FOOTER)]
    all_bindings: list[BindingType] = []
    for action in actions:
        key = keys_by_action[action]
        # `word` is the key's short label for the footer, if it has one. `does` is its sentence on the help screen.
        is_in_footer = bool(key.word) and action not in unlisted
        label = tr(key.word if is_in_footer else key.does)
        all_bindings.append(Binding(key.keys, action, label, show=is_in_footer, key_display=key.shown, id=action))

    # Ctrl-C copies the selected text. If there is none, Textual tries the second binding, which says how to leave.
    all_bindings += [Binding("ctrl+c", action, show=False) for action in ("copy_text", "app.help_quit")]
    for digit in range(1, 10):
        all_bindings.append(Binding(str(digit), f"choose_node({digit})", f"choose node {digit}", show=False))
    return all_bindings


def palette_binding() -> Binding:
    """The app's binding for the command palette, which opens above any screen."""
    return Binding("ctrl+p", "command_palette", tr("palette"), show=False, key_display="^p", priority=True)


# -- the board ---------------------------------------------------------------------------------------------------------
# A key that both views have means the same in both, with rounds in the place of steps.


def of_step_view(*labels: str) -> tuple[Key, ...]:
    """Return the step view's keys with these labels, such as "T", for use on another screen."""
    keys_by_label = {key.shown: key for key in every_key()}
    return tuple(keys_by_label[label]._replace(word="") for label in labels)


def _of_board(*labels: str) -> tuple[Key, ...]:
    """Return the board's keys with these labels, for use on another screen. They keep the board's order."""
    return tuple(key for key in every_key(BOARD_GROUPS) if key.shown in labels)


HELP = Key("question_mark,f1", "help", "?", "this page")
LEAVE = Key("q,ctrl+c", "app.quit", "q", "leave")
SLIDE_KEYS = (
    Key("right_square_bracket", "slide(1)", "]", "in a lecture: skip to the next slide"),
    Key("left_square_bracket", "slide(-1)", "[", "in a lecture: go back to the previous slide"),
)
# The keys of the board, under the headings of its help screen. A round is a group of steps with one picture. Each row
# has Textual's names of the keys, the action, the key as the help screen shows it, and its help text.
BOARD_GROUPS: Groups = {
    "Rounds": (
        Key("right,pagedown", "forward", "→ ␣ pgdn", "go to the next round"),
        Key("left,pageup,u", "back", "← pgup", "go to the previous round"),
        Key("home", "home", "home", "go to the beginning"),
        Key("end", "end", "end", "go to the next question or last round; then run until your branch settles"),
        Key("full_stop", "follow_or_blank", ".", "go to the next round with narration; in a lecture: blank the screen"),
        Key("comma", "move('follow', -1)", ",", "go back to the previous narration"),
        Key("f", "move('pass_undelivered')", "f", "go forward, past the rounds that only report undelivered messages"),
        Key("v", "violation", "v", "go to the round in which a recorded run violates an invariant"),
        Key("enter", "go_on", "⏎", "continue the run after the story ends"),
        Key("a", "run", "a", "start or stop automatic play"),
        Key("plus,equals_sign", "faster(1)", "+", "play faster"),
        Key("minus", "faster(-1)", "-", "play slower"),
        *SLIDE_KEYS,
    ),
    "What if …?": (
        Key("w", "menu('what_if')", "w", "vote no, start a new ballot, add a client, other faults, another variant"),
        Key("s", "menu('requests')", "s", "submit a request"),
        Key("colon", "menu('line')", ":", "type a value, a ZooKeeper command, or a step of a scenario file"),
        Key("n", "menu('sizes')", "n", "start over on a free board, with any number of nodes"),
    ),
    "Break things, or click on a node or an arrow": (
        Key("c", "menu('crashes')", "c", "crash a node, even while it is sending, or restart it"),
        Key("p", "menu('pauses')", "p", "pause or resume a node"),
        Key("x", "menu('losses')", "x", "lose a message"),
        Key("P", "menu('splits')", "P", "partition the network"),
        Key("h,H", "heal", "h", "heal the network"),
        Key("t", "menu('timers')", "t", "fire a timer"),
        Key("escape", "story", "esc", "return to the story; on a free board, take back the latest fault"),
    ),
    "Look": (
        Key("l", "diagram", "l", "switch to the sequence diagram, with a lane for each node, and back"),
        Key("e", "app.change_view", "e", "switch to the step view at this moment of the run, and back"),
        Key("d", "details", "d", "show or hide details: narration, technical names, note and legend"),
        Key("M", "motion", "M", "turn animation on or off"),
        Key("tab", "next_board", "tab", "switch to the protocol's next board, if it has several"),
        *of_step_view("m", "i"),
        Key("down", "scroll(1)", "↓", "scroll down, if the window is too small for the picture"),
        Key("up", "scroll(-1)", "↑", "scroll up"),
        *of_step_view("T", "S"),
    ),
    "Branches": of_step_view("b", ">", "<", "^s", "W", "E"),
    "Program": (
        Key("o", "app.start_page", "o", "go to the start page"),
        *of_step_view("g", "R", "A", "G"),
        HELP,
        *of_step_view("^z", "q"),
    ),
}

START_GROUPS: Groups = {
    "The start page": (
        Key("enter,space", "open", "⏎ ␣", "open what is chosen"),
        Key("down,pagedown", "move(1)", "↓", "the next stop or story"),
        Key("up,pageup", "move(-1)", "↑", "the previous stop or story"),
        Key("right,tab", "turn(1)", "→ tab", "the stories, and then the next chapter of them"),
        Key("left,shift+tab", "turn(-1)", "←", "the previous page: from the path, the free boards and the lectures"),
        # A move stops at the end of the list, so this huge number means "all the way".
        Key("home", "move(-1000000000)", "home", "the beginning of the course"),
        Key("end", "move(1000000000)", "end", "the last free board"),
        Key("", "", "1 2 3", "the stop or story with this number"),  # only a line of help, without a binding
        Key("", "", "a b c", "a side trip or a project of the chosen stop"),
        Key("slash", "search", "/", "search stories, lessons and projects, even by terms such as 2PC or livelock"),
        Key("f", "free_board", "f", "open a free board for the chosen story's protocol"),
        Key("escape,o", "back", "esc", "return to the open story, if there is one"),
        *of_step_view("T"),
        HELP,
        *of_step_view("^z"),
        LEAVE,
    ),
}

TOUR_GROUPS: Groups = {
    "The tour": (
        Key("right,space,pagedown", "forward", "→ ␣ pgdn", "the next picture, unless it is your turn"),
        Key("enter", "go_on", "⏎", "the next picture; on your turn, do what the tour asks"),
        Key("left,pageup", "back", "← pgup", "the previous picture"),
        Key("escape,o", "leave", "esc", "go to the start page, which lists all stories"),
        *_of_board("↓", "↑"),
        *of_step_view("T"),
        HELP,
        *of_step_view("^z"),
        LEAVE,
    ),
}

LECTURE_GROUPS: Groups = {
    "A lecture": (
        Key("right,pagedown", "click(1)", "→ ␣ pgdn", "the next round, the answer, or the next slide"),
        Key("left,pageup", "click(-1)", "← pgup", "go back one click"),
        Key("full_stop", "blank", ".", "blank the screen until the next key"),
        *SLIDE_KEYS,
        Key("c", "continue", "c", "on the first slide: continue where you left off"),
        *_of_board("↓", "↑", "T", "o", "?", "^z"),
        LEAVE,
    ),
}

# These are only lines of help. The speaker's terminal takes all keys itself, and passes most of them on.
SPEAKER_GROUPS: Groups = {
    "A lecture": (
        Key("", "", "→ ␣ pgdn", "the next round, the answer, or the next slide"),
        Key("", "", "← pgup", "go back one click"),
        Key("", "", "] [", "skip to the next slide, or go back to the previous one"),
        Key("", "", "w", "list the what-ifs of a story; a digit starts one, and esc returns to the lecture"),
        Key("", "", ".", "blank the screen until the next key"),
        Key("", "", "↑ ↓", "scroll the notes"),
        Key("", "", "^r", "restart the clock"),
        Key("", "", "?", "this page"),
        Key("", "", "q", "close the notes; the projector goes on"),
    ),
}

# The board that follows real servers.
LIVE_GROUPS: Groups = {
    "Rounds": (
        *_of_board("→ ␣ pgdn", "← pgup", "home"),  # borrows the ordinary board's keys with these labels
        Key("end", "move('end')", "end", "jump to the present and follow the servers live"),
        Key("a", "run", "a", "freeze the picture, or resume"),
        *_of_board("+", "-"),
    ),
    "In the simulator, without affecting the real servers": (
        Key("w", "menu('what_if')", "w", "start a simulated branch from this round, where ? lists all faults"),
    ),
    "Look": (
        Key("f", "requests", "f", "follow one request through the servers, from its bytes to the disk and back"),
        *BOARD_GROUPS["Look"],
    ),
    "Program": _of_board("?", "^z", "q"),
}

# The board of `zk show`, which also controls the servers.
SHOW_GROUPS: Groups = {
    "The real servers": (
        Key("enter", "go_on", "⏎", "type requests and faults until you press esc; `help` lists them"),
        Key("c", "menu('crashes')", "c", "crash or restart a node"),
        Key("p", "menu('pauses')", "p", "pause or resume a node"),
        Key("P", "menu('splits')", "P", "partition the network"),
        Key("h,H", "heal", "h", "heal the network"),
    ),
    **LIVE_GROUPS,
}


def bindings_for(groups: Groups) -> list[BindingType]:
    """The bindings for these keys. LEAVE has priority over a live app's Ctrl-C, which would not ask before leaving."""
    return [Binding(key.keys, key.action, priority=key is LEAVE) for key in every_key(groups) if key.action]


def board_bindings() -> list[BindingType]:
    """The bindings of the board."""
    action_by_key = {}
    for key in every_key(BOARD_GROUPS):
        for key_name in key.keys.split(","):
            action_by_key[key_name] = key.action
    action_by_key["space"] = "forward"  # The help screen lists it together with the right arrow.
    action_by_key["ctrl+c"] = "app.help_quit"  # This action of Textual's only says which key quits.

    # While a poll or a menu is open, these keys vote or choose. The action `offer` gives the key to the poll or menu if
    # one is open, and otherwise runs the key's usual action.
    for key_name in (*VOTING_KEYS.split(","), "left", "right", "up", "down"):
        usual_action = action_by_key.get(key_name, "")
        action_by_key[key_name] = f"offer({key_name!r}, {usual_action!r})"
    return [Binding(key_name, action, show=False) for key_name, action in action_by_key.items()]
