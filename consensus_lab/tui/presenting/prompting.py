"""Makes the speaker's cues from the lecture on the projector. It only reads the model, and never moves it."""

import re

from textual.widgets import Input

from consensus_lab.board.deck import Deck
from consensus_lab.board.lectures.runs import instruction_for, speakers_paragraphs, warnings_of
from consensus_lab.board.spans import Span
from consensus_lab.course.turns.slides import TurnSlide
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.narration import Poll
from consensus_lab.tui.board.lecture import BlankScreen, SlideScreen, Talk
from consensus_lab.tui.board.lecture_cards import marked
from consensus_lab.tui.board.lecture_turn import picture_of
from consensus_lab.tui.board.menus import Menu
from consensus_lab.tui.board.screen import BoardScreen
from consensus_lab.tui.board.what_if import Line
from consensus_lab.tui.presenting.messages import Cues, Expects, Paragraph, Plan
from consensus_lab.tui.quiz import Votes
from consensus_lab.tui.run_screen import RunScreen

STRONG = re.compile(r"\*\*(.+?)\*\*")


def cues_of(talk: Talk, alert: str = "") -> Cues:
    """`alert` is a sentence about the lecture's file, which stands above the notes."""
    notes = _notes(talk)
    if alert:
        notes.insert(0, [Span(alert, "red", bold=True)])
    next_title, coming, expects = _what_comes(talk)
    heading = "".join(span.text for span in marked(talk.heading_at(talk.place)))
    return Cues(talk.place, heading, _status(talk), _plan(talk), notes, next_title, coming, expects)


def _status(talk: Talk) -> str:
    """Where the projector is."""
    if talk.shows_own_screen:
        return talk.status
    parts = [talk.status, tr("round {round}", round=talk.app.rounds.at)]
    if talk.on_detour:
        parts.append(talk.status_on_board)
    return " · ".join(parts)


def _plan(talk: Talk) -> Plan:
    """If a lecture is continued, its minutes are counted from the slide at which this class has begun."""
    minutes = [part.minutes for part in talk.lecture.parts]
    beginning = min(talk.first_place, talk.place)
    first = sum(minutes[beginning : talk.place])
    return Plan(first, first + minutes[talk.place], sum(minutes[beginning:]))


# -- the notes ---------------------------------------------------------------------------------------------------------


def _notes(talk: Talk) -> list[Paragraph]:
    lecture = talk.lecture
    part = lecture.parts[talk.place]
    notes: list[Paragraph] = []
    if talk.place == 0:
        notes += [[Span(warning, "amber")] for warning in warnings_of(lecture, talk.runs)]
        if talk.offer:
            notes.append([Span(talk.offer, "amber")])
        if lecture.point:
            notes.append(marked(lecture.point, bold=True))
    notes += [[Span(what_if.warning, "red")] for what_if in part.what_ifs if what_if.warning]
    notes += [_from_markdown(text) for text in speakers_paragraphs(part, talk.runs[talk.place])]

    in_the_lecture = not (talk.shows_own_screen or talk.on_detour)
    for what_if in part.what_ifs:
        instruction = instruction_for(what_if, part, lecture.release, with_actions=False)
        is_due = in_the_lecture and what_if.at == talk.app.rounds.at
        is_playing = not talk.shows_own_screen and what_if.question == talk.title_on_board
        paragraph = [Span(f"{what_if.question} ", "amber" if is_due or is_playing else "ink", bold=True)]
        paragraph += _from_markdown(f"{instruction} {what_if.outcome}")
        # The outcome of the what-if in sight must not need scrolling.
        notes.insert(0 if is_playing else len(notes), paragraph)
    return notes or [[Span(tr("This slide has no notes."), "grey")]]


def _from_markdown(text: str) -> Paragraph:
    spans = []
    for index, piece in enumerate(STRONG.split(text)):
        spans += marked(piece, bold=index % 2 == 1)  # Every second piece stood between double stars.
    return spans


# -- the next click ----------------------------------------------------------------------------------------------------


def _what_comes(talk: Talk) -> tuple[str, list[Paragraph], Expects]:
    """A title, what stands below it, and what kind of input the projector waits for."""
    screen = talk.app.screen
    if isinstance(screen, SlideScreen):
        return tr("The next click"), _next_on_own_screen(talk), "keys"
    if isinstance(screen, BlankScreen):
        return tr("On the projector"), [[Span(tr("The screen is blank. Any key shows the slide again."))]], "keys"
    if not isinstance(screen, BoardScreen):
        is_step_view = isinstance(screen, RunScreen)
        sentence = tr("The step view. e returns to the board.") if is_step_view else tr("A dialog. Escape closes it.")
        return tr("On the projector"), [[Span(sentence)]], "text" if screen.query(Input) else "choice"
    if screen.menu is not None:
        return tr("On the projector"), _menu(screen.menu), "text" if isinstance(screen.menu, Line) else "choice"
    notice = talk.app.session.notice
    notices = [[Span(notice, "amber")]] if notice else []
    return tr("The next click"), [*notices, *_next_on_board(talk)], "keys"


def _menu(menu: Menu) -> list[Paragraph]:
    """The speaker may stand with the back to the projector, so the menu is repeated."""
    paragraphs = [[Span(menu.title, "amber", bold=True)]]
    if isinstance(menu, Line):
        paragraphs += [[Span(f"› {menu.typed}█", bold=True)], [Span(menu.mistake, "red")]]
    for digit, place in enumerate(menu.page, 1):
        paragraphs.append([Span(f"{digit} {menu.text(place)}", filled=place == menu.pointed)])
    return [*paragraphs, [Span(menu.hint, "grey")]]


def _next_on_board(talk: Talk) -> list[Paragraph]:
    model = talk.app.rounds
    if model.asking is not None:
        return [*_votes(model.asking[1]), _round(model.deck, model.at + 1)]
    if not talk.on_detour and model.at >= talk.runs[talk.place][0].rounds[-1]:
        return _next_slide(talk)
    if model.at == model.deck.last:
        if model.in_the_story:
            return [[Span(tr("The story ends here."))]]
        return [[Span(tr("The run goes on, if anything can still happen. Escape returns to the lecture."))]]
    question = model.next_question
    return [_question(question)] if question else [_round(model.deck, model.at + 1)]


def _next_on_own_screen(talk: Talk) -> list[Paragraph]:
    votes = talk.votes.get(talk.place)
    is_voting = votes is not None and talk.clicks == 0 and (votes.typing or any(votes.counts))
    counted = _votes(votes) if votes and is_voting else []
    if talk.place in talk.turns:
        return [*counted, *(_next_in_turn(talk.turns[talk.place], talk.clicks) or _next_slide(talk))]
    if talk.clicks >= talk.last_click:
        return _next_slide(talk)
    click = talk.clicks + 1
    if votes is not None:
        return [*counted, [Span(votes.verdict, "green")]]
    if talk.place in talk.requests:
        return [[Span(talk.requests[talk.place].told(click).sentence)]]
    runs = talk.runs[talk.place]
    if runs:
        return [_round(run.deck, run.rounds[click]) for run in runs if click < len(run.rounds)]
    return [[Span(tr("The next part of this slide."))]]


def _next_in_turn(turn: TurnSlide, index: int) -> list[Paragraph]:
    """Empty if the next click leaves the slide."""
    next_index = turn.next_click(index)
    if next_index is None:
        return []
    click = turn.clicks[next_index]
    hint, _ = turn.key_hints(turn.clicks[index])
    paragraph = [Span(f"{hint}   ", bold=True)]
    if click.stage == "run":
        paragraph.append(Span(picture_of(turn, click).sentence))
    elif click.stage == "verdict" and click.move is not None:
        paragraph += marked(turn.outcomes[click.move].verdict)
    elif click.stage == "answer":
        paragraph.append(Span(turn.answer))
    return [paragraph]


def _next_slide(talk: Talk) -> list[Paragraph]:
    place = talk.place + 1
    if place == len(talk.runs):
        return [[Span(tr("This is the end of the lecture."))]]
    label = Span(tr("Slide {number}:", number=place + 1) + " ", bold=True)
    return [[label, *marked(talk.heading_at(place))]]


def _round(deck: Deck, at: int) -> Paragraph:
    return [Span(tr("Round {round}:", round=at) + " ", bold=True), Span(deck.sentence(at) or deck.narration(at))]


def _question(poll: Poll) -> Paragraph:
    return [Span(tr("A question:") + " ", bold=True), Span(translated(poll.question))]


def _votes(votes: Votes) -> list[Paragraph]:
    """Each answer with its votes so far. The right one is green."""
    paragraphs = []
    for index, answer in enumerate(votes.answers()):
        is_right = index == votes.poll.right
        paragraphs.append([Span(f"{answer} ✓", "green") if is_right else Span(answer, "amber")])
    return paragraphs
