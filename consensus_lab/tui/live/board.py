"""The board for a run of real servers, with the prompt and the menus of real faults.

Real servers finish a write in a millisecond, but the board plays its rounds one by one, so it lags behind them. The
line that begins with "now" does not lag: it shows what the servers report about themselves at this moment. The menus
of real faults are based on those reports, too.
"""

from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from consensus_lab.board.terminal import Span
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.language.escaping import escaped
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.free.typed import LONGEST
from consensus_lab.sim import Partition
from consensus_lab.tui.board.menus import Menu, Offer, SplitMenu
from consensus_lab.tui.board.page import TALL, Listed, diagram_key, key_line, notices_of, page
from consensus_lab.tui.board.screen import BoardScreen
from consensus_lab.tui.board.sheet import Sheet
from consensus_lab.tui.keys import LIVE_GROUPS, SHOW_GROUPS, Groups
from consensus_lab.tui.live.run import LiveRun, Servers
from consensus_lab.tui.request.screen import RequestScreen

HURRY = 8
"""The board plays at double speed if this many rounds are waiting, at triple speed for twice as many, and so on.

For comparison, a write takes about five rounds, and an election ten.
"""
MOST_BEHIND = 40
"""If more rounds than this wait, as under load, the board skips to the last few."""
EXAMPLES_IN_HINT = ("create /pizza hot", "kill leader", "help")


def _headline(violation: str) -> str:
    """The words before the colon, such as "Not durable"."""
    return violation.removeprefix("✗ ").replace("：", ":").partition(":")[0]


def printed_rows(height: int) -> int:
    """The number of lines above the prompt in a window of this height."""
    return 4 if height >= TALL + 4 else 2  # TALL is a height in lines, from which on a window counts as tall.


def rows_of(line: str, width: int) -> Sequence[str]:
    """The rows that a line of an answer takes above the prompt. One that fits keeps its indentation."""
    if width_of(line) <= width:
        return [line]
    return wrapped(line, width) or [""]


class RealFaults(NamedTuple):
    """The menu entries for one real server. One that is down can only be restarted."""

    crash_or_restart: Offer
    pause_or_resume: Offer | None = None
    cut_off: Offer | None = None


class LiveBoard(BoardScreen):
    """The board (one picture per round) for a run of real servers. It plays new rounds as they arrive.

    On a simulated branch, or in another story, it behaves like the usual board.
    """

    BINDINGS = [("f", "requests")]

    def __init__(self, live: LiveRun) -> None:
        super().__init__()
        self.live = live
        session = self.live.session
        self.is_typing = self.live.real is not None and session.cursor == 0  # whether keys go to the prompt
        # It plays from the start for a viewer who controls the servers, and otherwise only from the newest step.
        self.plays = self.is_typing or session.cursor == len(session.steps)  # whether it moves on by itself
        self._seconds_on_this_round = 0.0  # the seconds for which the current round has been in sight

    @property
    def is_live(self) -> bool:
        """Whether it shows the run of the real servers, and not a simulated branch or another story."""
        return self.model.session is self.live.session and self.model.in_the_story

    @property
    def real(self) -> Servers | None:
        """The servers that the keys control at this moment, if any."""
        return self.live.real if self.is_live else None

    @property
    def behind(self) -> int:
        """The number of rounds that the servers have already run, but that the board has not shown yet."""
        return self.model.deck.last - self.model.at

    def play(self, seconds: float) -> None:
        """Let this time pass, and show the next round if it is due. An open menu or dialog holds the picture."""
        self._seconds_on_this_round += seconds
        is_undisturbed = self.is_active and self.menu is None
        if self.is_live and self.plays and is_undisturbed and self.behind > 0:
            self._catch_up()
        self.draw()

    def _catch_up(self) -> None:
        """Show the next round if the current one has been shown for long enough.

        The more rounds are waiting, the sooner that is. If very many are waiting, skip all but the last few.
        """
        deck = self.model.deck
        if deck.is_burst(self.model.at) and deck.is_burst(self.model.at + 1):
            # One burst looks like the next, so the latest of them is shown at once.
            last_burst = self.model.at + 1
            while deck.is_burst(last_burst + 1):
                last_burst += 1
            self.model.show(last_burst)
            return
        rounds_due = self._seconds_on_this_round * self.speed  # The speed is in rounds per second.
        if self.behind > MOST_BEHIND:
            if rounds_due >= 1:
                jump = self.behind - HURRY  # HURRY rounds are left to play.
                self.model.show(self.model.at + jump)
                self.model.session.notice = tr("{count} rounds were skipped. ← goes back to them.", count=jump - 1)
                self._seconds_on_this_round = 0
            return
        # Play twice as fast if HURRY rounds are waiting, three times as fast for twice as many, and so on.
        speedup = 1 + self.behind // HURRY
        if rounds_due * speedup >= 1:
            self.model.forward()
            self._seconds_on_this_round = 0

    def _moved(self) -> None:
        """Called after the viewer has gone to another round. Play on automatically only if that is the newest round."""
        self.plays = self.behind == 0
        self._seconds_on_this_round = 0
        super()._moved()

    def action_run(self) -> None:
        """Pause or resume the automatic playing of rounds."""
        if self.is_live:
            self.plays = not self.plays
        else:
            super().action_run()

    # -- what is drawn -------------------------------------------------------------------------------------------------

    def largest_stage(self) -> tuple[int, int] | None:
        """The shell's output needs the whole window."""
        return None if self.is_live else super().largest_stage()

    def sheet(self, width: int, height: int) -> Sheet:
        if not self.is_live:
            return super().sheet(width, height)
        status = self._backlog() if self.plays and self.behind else ""
        footer = partial(self._footer, height=height)
        return page(self.model, self.menu, width, height, status=status, below=footer, progress=self.motion.progress)

    def _backlog(self) -> str:
        """How far the round in sight is behind the servers: in seconds under load, and otherwise in rounds."""
        deck = self.model.deck
        session = self.live.session
        waiting_rounds = range(self.model.at + 1, deck.last + 1)
        if session.lag or any(map(deck.is_burst, waiting_rounds)):
            # The picture was true until the servers took the first step that it lacks.
            next_step = deck.steps[deck.rounds[waiting_rounds[0]].numbers[0]]
            seconds = max(round(session.seconds_since(next_step)), session.lag, 1)
            return tr("▶ {seconds} s ago", seconds=seconds)  # No more fits beside three addresses in 80 columns.
        return tr("▶ {count} to go", count=self.behind)

    def seconds_of_motion(self) -> float:
        """A board that has to catch up with the servers shows only stills."""
        return 0 if self.is_live and self.plays and self.behind else super().seconds_of_motion()

    def _footer(self, width: int, height: int) -> Sheet:
        """All that stands below the picture: notices, the first and the last warning, the prompt, and the keys."""
        sheet = notices_of(self.model, width)
        alarm = self.model.slide.scene.alarm  # The picture's banner need not be repeated.
        warnings = [warning for warning in self.live.warnings if _headline(warning) != _headline(alarm)]
        first_and_last = [*warnings[:1], *warnings[-1:]]
        for warning in dict.fromkeys(first_and_last):  # If they are the same, it is shown only once.
            sheet.say(warning, width, "red" if warning.startswith("✗") else "amber")
        real = self.real
        if real is not None:
            sheet.say(escaped(real.failure), width, "red")
            self._add_console(sheet, real, width, height)
        return sheet.add(key_line(self._footer_keys(), width))

    def _add_console(self, sheet: Sheet, real: Servers, width: int, height: int) -> None:
        """Add the servers' current roles, the last requests and answers, and the prompt."""
        first_address = self.model.world.cast.addresses[0]
        name_prefix = first_address[0]  # such as "s" for the servers s1, s2 and s3
        sheet.say(tr("now: {roles}", roles=real.roles(name_prefix)), width, "teal")

        # Blank lines stand in for missing ones, so that the picture above keeps its size.
        rows = printed_rows(height)
        spans = [Span(" ", "ink")] * rows
        for line in self.live.printed:
            is_request = line.startswith("›")
            if is_request:
                spans.append(Span(shortened(line, width - 2), "grey"))
            else:
                spans += [Span(row, "ink") for row in rows_of(line, width - 2)]
        for span in spans[-rows:]:
            sheet.flow([(span, None)], width)  # None means that a click on the text does nothing.
        prompt = self._prompt_spans(real, width - 2)
        sheet.flow([(span, None) for span in prompt], width, gap=1)

    def _prompt_spans(self, real: Servers, width: int) -> list[Span]:
        """The prompt. While it is empty, a hint stands beside it."""
        typed = self.live.prompt.typed
        if real.waiting:
            hint = tr("waits for the answer to: {request}", request=real.waiting)
        else:
            hint = tr("e.g. {examples}", examples=" · ".join(EXAMPLES_IN_HINT))
        if not self.is_typing:
            text = hint if real.waiting else typed
            return [Span(shortened(f"› {text}", width), "grey")]
        spans = [Span(shortened(f"› {typed}█", width), bold=True)]
        if not typed:
            spans.append(Span(shortened(hint, width - 4), "grey"))
        return spans

    def _footer_keys(self) -> list[Listed]:
        """The keys that the last line lists, each as (rank, label, action).

        Rank 0 is the most important. If the line is too short, the keys of rank 4 are left out first, then those of
        rank 3, and so on. The action "type" opens or closes the prompt.
        """
        if self.real is not None and self.is_typing:
            return [
                (0, tr("⏎ sends"), "type"),
                (2, tr("↑ ↓ earlier lines"), "type"),
                (0, tr("esc: the keys, to crash, pause, split and go back"), "type"),
                (1, tr("^c leave"), "app.help_quit"),
            ]
        keys = [(0, tr("← → rounds"), "forward")]
        if self.real:
            keys.append((0, tr("⏎ type"), "go_on"))
            keys.append((0, tr("c crash"), "menu('crashes')"))
            keys.append((0, tr("p pause"), "menu('pauses')"))
            if self.real.is_split():
                keys.append((0, tr("h heal"), "heal"))
            else:
                keys.append((0, tr("P split"), "menu('splits')"))
        else:
            keys.append((3, tr("w simulate from here"), "menu('what_if')"))
        if self.live.journeys is not None:
            keys.append((0, tr("f follow"), "requests"))
        keys.append((2, tr("a hold") if self.plays else tr("a play"), "run"))
        if len(self.model.deck.boards) > 1:
            keys.append((2, f"tab {translated(self.model.other_board)}", "next_board"))
        keys.append((3, tr("d less") if self.model.details else tr("d details"), "details"))
        keys.append(diagram_key(self.model, rank=0 if self.model.shows_diagram else 3))
        keys.append((4, tr("e steps"), "app.change_view"))
        keys.append((0, tr("? help"), "help"))
        keys.append((1, tr("q leave"), "app.quit"))
        return keys

    def key_groups(self) -> Groups:
        """The keys for the help screen."""
        if not self.is_live:
            return super().key_groups()
        return SHOW_GROUPS if self.real else LIVE_GROUPS

    # -- the prompt ----------------------------------------------------------------------------------------------------

    def action_type(self) -> None:
        """Open or close the prompt at which the viewer types requests for the servers."""
        self.is_typing = not self.is_typing

    def action_go_on(self) -> None:
        """Handle Enter. It opens the prompt if there is one, and does nothing while real servers are only watched."""
        if self.real:
            self.action_type()
        elif not self.is_live:
            super().action_go_on()

    def takes_text(self, key: str, text: str) -> bool:
        """Give a key to the prompt if it is open, and return whether the key was used.

        The prompt stays open after a line. Otherwise the next line's letters would act as keys, and crash a server.
        """
        if self.real is None or self.menu is not None or not self.is_typing:
            return super().takes_text(key, text)
        if key == "ctrl+z":
            return False  # It suspends the program, as at a shell's prompt.
        prompt = self.live.prompt
        if not prompt.typed and key in ("left", "right", "pageup", "pagedown", "home", "end", "tab", "ctrl+c"):
            return False  # There is nothing to edit, so these keys have their usual actions.
        line = prompt.typed.strip()
        if key == "escape":
            self.is_typing = False
        elif key == "enter" and len(prompt.typed) > LONGEST:  # the most characters in a typed line
            self.live.printed.append(
                tr("This prompt accepts up to {most} characters; `zk shell` accepts more.", most=LONGEST)
            )
        elif key == "enter" and line:
            prompt.typed = ""
            # The examples are also the prompt's history, in which this line moves to the end.
            other_lines = [example for example in prompt.examples if example != line]
            prompt.examples = [*other_lines, line]
            self.enter(line)
        elif key == "ctrl+c":
            prompt.press("ctrl+u", text)  # That clears the line.
        else:
            prompt.press(key, text)
        return True

    def enter(self, line: str) -> None:
        """Send a request or a fault to the real servers, and play what follows."""
        assert self.live.real is not None
        if line.split()[0] in ("quit", "exit"):
            self.app.call_next(self.app.action_quit)
            return
        self.live.printed.append(f"› {line}")
        self.live.real.enter(line)
        self.plays = True

    # -- real faults ---------------------------------------------------------------------------------------------------

    def action_menu(self, name: str) -> None:
        """Open a menu. Where the keys control real servers, the menus of faults act on them, not on the simulator."""
        if self.real is None or name == "what_if":  # "What if …?" always leads to a simulated branch.
            super().action_menu(name)
            if self.is_live and self.menu is not None:
                self.menu.title = tr("In the simulator only: {question}", question=self.menu.title)
        elif name in ("line", "requests"):  # These two menus ask for a request, which is typed at the prompt here.
            self.action_type()
        elif name == "splits":
            offers = [Offer(node, choice=None) for node in self.model.world.cast.addresses]
            self._open(SplitMenu(tr("Cut off which real servers from the others?"), offers))
        elif name == "crashes":
            offers = [faults.crash_or_restart for faults in self._faults_by_node().values()]
            self._open(Menu(tr("Crash or restart which real server?"), offers))
        elif name == "pauses":
            offers = [faults.pause_or_resume for faults in self._faults_by_node().values() if faults.pause_or_resume]
            self._open(Menu(tr("Pause or resume which real server?"), offers, tr("All servers are down.")))

    def _faults_by_node(self) -> dict[str, RealFaults]:
        """What can be done to each real server in its current state."""
        assert self.real is not None

        def offer(label: str, command: str) -> Offer:
            return Offer(label, partial(self.enter, command))

        faults = {}
        nodes = self.model.world.cast.addresses
        for node, (is_running, is_paused) in zip(nodes, self.real.states(), strict=True):
            if not is_running:
                faults[node] = RealFaults(offer(tr("restart {node}", node=node), f"start {node}"))
                continue
            crash = offer(tr("crash {node}", node=node), f"kill {node}")
            if is_paused:
                pause_or_resume = offer(tr("resume {node}", node=node), f"resume {node}")
            else:
                pause_or_resume = offer(tr("pause {node}", node=node), f"pause {node}")
            cut_off = offer(tr("cut {node} off", node=node), f"cut {node}")
            faults[node] = RealFaults(crash, pause_or_resume, cut_off)
        return faults

    def _take(self, entry: Offer) -> None:
        """Carry out a menu entry. While the keys control real servers, a partition is applied to those servers."""
        if self.real and isinstance(entry.choice, Partition):
            one_side = " ".join(sorted(entry.choice.sides[0]))
            self.enter(f"partition {one_side}")
        else:
            super()._take(entry)

    def action_heal(self) -> None:
        if self.real:
            self.enter("heal")
        else:
            super().action_heal()

    def node_menu(self, node: str) -> Menu:
        """The menu that a click on a node opens."""
        if self.real is None:
            return super().node_menu(node)
        faults = self._faults_by_node().get(node, ())
        offers = [offer for offer in faults if offer is not None]
        return Menu(tr("What happens to the real server {node}?", node=node), offers)

    def action_requests(self) -> None:
        """Open the screen that follows one client request through the servers."""
        if self.live.journeys is None:
            self.app.say(tr("These servers do not record requests. Start them with `zk show`, or with --requests."))
        else:
            self.app.push_screen(RequestScreen(self.live.journeys, is_outdated=True))
