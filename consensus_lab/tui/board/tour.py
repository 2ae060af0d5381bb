"""The opening tour on the screen: a picture and one sentence at a time, and then the paths through the course."""

from textual.binding import Binding

from consensus_lab.board.terminal import Span, Spot, draw_picture, motion_seconds
from consensus_lab.board.tour import Action, Stop, tour_stops
from consensus_lab.board.tour_story import tour_paths
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr, translated
from consensus_lab.tui.board.sheet import MARGIN, STAGE, Canvas, Sheet, SheetOverlay
from consensus_lab.tui.course import CONTINUE
from consensus_lab.tui.keys import TOUR_GROUPS, bindings_for
from consensus_lab.tui.screens.help import help_dialog
from consensus_lab.tui.shell import Shell

KEY_OF_VERB = {"submit": "s", "crash": "c", "recover": "r", "partition": "P", "heal": "h"}
"""The key with which the visitor takes each kind of step. The board has the same keys."""
SENTENCE_ROWS = 2
"""So many rows are kept for the sentence, so that the picture does not jump."""
WIDEST = 100


class TourScreen(SheetOverlay):
    """Answers with CONTINUE for the steps, with the first story of another path, or with "" for none of them."""

    BINDINGS = bindings_for(TOUR_GROUPS)
    BINDINGS += [Binding(key, f"act({verb!r})") for verb, key in KEY_OF_VERB.items()]
    BINDINGS += [Binding(digit, f"choose({digit})") for digit in "123456789"]
    app: Shell

    def __init__(self, stops: list[Stop] | None = None) -> None:
        """Without `stops`, this plays the tour itself, and raises BadInput if the course has none."""
        super().__init__()
        self.stops = stops or tour_stops()
        self.paths = tour_paths()
        self.at = 0  # the number of the stop in sight; the page with the paths comes after the last stop

    @property
    def is_over(self) -> bool:
        return self.at == len(self.stops)

    @property
    def awaited(self) -> Action | None:
        """What the visitor must do before the tour goes on."""
        return None if self.is_over else self.stops[self.at].action

    def largest_stage(self) -> tuple[int, int] | None:
        return STAGE

    def draw(self) -> None:
        self.motion.follow(self, self.at, self._seconds_of_motion)
        super().draw()

    def _seconds_of_motion(self) -> float:
        return motion_seconds(self.stops[self.at].slide) if self.app.has_motion and not self.is_over else 0

    def action_forward(self) -> None:
        if self.awaited is None and not self.is_over:  # An arrow key that is held down stops at the last page.
            self.action_go_on()

    def action_go_on(self) -> None:
        if self.is_over:
            self.dismiss(CONTINUE)
        else:
            self.at += 1

    def action_act(self, verb: str) -> None:
        if self.awaited is not None and self.awaited.choice.verb == verb:
            self.action_go_on()

    def action_back(self) -> None:
        self.at = max(self.at - 1, 0)

    def action_choose(self, number: int) -> None:
        first_stories = list(self.paths.values())
        if self.is_over and number <= len(first_stories):
            self.dismiss(first_stories[number - 1])

    def action_leave(self) -> None:
        self.dismiss("")

    def action_help(self) -> None:
        self.app.push_screen(help_dialog(TOUR_GROUPS))

    def on_canvas_picked(self, event: Canvas.Picked) -> None:
        """A click chooses a path by its number, or presses the button below the picture."""
        if isinstance(event.what, int):
            self.action_choose(event.what)
        else:
            self.action_go_on()

    def sheet(self, width: int, height: int) -> Sheet:
        inner_width = min(width, WIDEST)
        if self.is_over:
            sheet = self._ending(inner_width, height)
        else:
            sheet = self._stop_sheet(self.stops[self.at], inner_width, height)
        return sheet.indented((width - inner_width) // 2)

    def _stop_sheet(self, stop: Stop, width: int, height: int) -> Sheet:
        slide = stop.slide
        count = f"{slide.at + 1}/{len(self.stops)}"
        status = f"{slide.scene.variant}   {count}".strip()
        gap = max(width - 2 * MARGIN - columns(slide.title) - columns(status), 1)
        head = Sheet().flow([(Span(slide.title, bold=True), None), (Span(status, "grey"), None)], width, gap)

        foot = Sheet().say(slide.sentence, width, bold=True)
        foot = foot.to(max(len(foot.lines), SENTENCE_ROWS))
        if stop.action is None:
            button = Span(f" {tr('→ next')} ", filled=True)
        else:
            key = KEY_OF_VERB[stop.action.choice.verb]
            prompt = tr("Your turn. Press {key}: {action}", key=key, action=stop.action.label)
            button = Span(f" {prompt} ", "amber", bold=True, filled=True)
        foot.flow([(button, "button"), (Span(tr("← back   esc start page"), "grey"), None)], width)

        picture_rows = height - len(head.lines) - len(foot.lines)
        picture = draw_picture(slide, width, picture_rows, progress=self.motion.progress)
        return head.add(Sheet(list(picture.lines))).above(foot, height)

    def _ending(self, width: int, height: int) -> Sheet:
        sheet = Sheet().to(1).say(tr("That was consensus. Now build it yourself."), width, bold=True)
        invitation = tr("In each step you see a protocol fail, take the place of one node, and write the missing rule.")
        sheet = sheet.to(len(sheet.lines) + 1).say(invitation, width)
        sheet = sheet.to(len(sheet.lines) + 2).say(tr("Or only watch the stories of a path:"), width, "grey")
        for number, description in enumerate(self.paths, 1):
            row = Sheet().say(f"{number}  {translated(description)}", width, "grey")
            row.places.append(Spot(0, 0, width, len(row.lines), number))
            sheet.add(row)
        sheet = sheet.to(len(sheet.lines) + 1)
        sheet.say(tr("To read the chapters that explain these stories, run:"), width, "grey")
        sheet.say("consensus-lab site", width, "grey")
        button = Span(f" {tr('Enter: begin the steps')} ", bold=True, filled=True)
        others = Span(tr("← back   esc start page"), "grey")
        return sheet.above(Sheet().flow([(button, "button"), (others, None)], width), height)
