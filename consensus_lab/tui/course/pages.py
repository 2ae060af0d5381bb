"""Draws the pages of a unit's steps, except the editor's. The button at the bottom left is always the next key."""

from collections.abc import Sequence
from functools import cache

from consensus_lab.board.terminal import Span, Spot, draw_picture
from consensus_lab.grading.tasks import task_of
from consensus_lab.language.sentences import in_paragraphs, tr, translated
from consensus_lab.tui.board.key_row import Offer, key_row
from consensus_lab.tui.board.menus import Pressed
from consensus_lab.tui.board.sheet import Sheet
from consensus_lab.tui.course.diagram import diagram_sheet
from consensus_lab.tui.course.ending import Ending
from consensus_lab.tui.course.layout import (
    LOWEST_PICTURE,
    TALLEST_PICTURE,
    WordRoom,
    heading,
    most_rows,
    picture_page,
    words_of,
)
from consensus_lab.tui.course.progress import MARKS, Status, ending_title, has_rule, legend
from consensus_lab.tui.course.prose import paragraph, prose
from consensus_lab.tui.course.shell import Shell
from consensus_lab.tui.course.turn import choices_sheet, question_sheet, verdict_sheet
from consensus_lab.tui.course.walk import Page, StepPhase, Walk

ROWS_FOR_A_TASK = 36
"""From this height on, a usual task fits above the editor."""


def step_heading(walk: Walk, width: int) -> Sheet:
    """If room is short, the side on which the learner works matters more than the unit's title."""
    title = translated(walk.step.title)
    side = walk.unit.label_of(walk.step)
    if not side:
        return heading(title, _position(walk, walk.unit.title), width)
    whole = heading(title, _position(walk, f"{side} · {walk.unit.title}"), width)
    return whole if len(whole.lines) == 1 else heading(title, _position(walk, side), width)


def _position(walk: Walk, where: str) -> str:
    if walk.step.further:
        return tr("{lesson}, going further", lesson=where)
    return tr("{lesson}, step {number} of {steps}", lesson=where, number=walk.index + 1, steps=len(walk.unit.main))


def step_page(walk: Walk, width: int, height: int, progress: float = 1) -> Sheet:
    """The page of a step that is in sight. Raises BadInput."""
    if walk.page is not None:
        return _run_page(walk, walk.page, width, height, progress)
    if walk.part is StepPhase.TURN:
        return _turn_page(walk, width, height)
    if walk.shell is not None:
        return _shell_page(walk, walk.shell, width, height)
    if walk.part is StepPhase.SITUATION:
        return _situation_page(walk, width, height)
    return _rule_page(walk, width, height)


def _rule_page(walk: Walk, width: int, height: int) -> Sheet:
    """In a low window, the editor hides the end of the task. So its list of calls is shown here, where it has room."""
    sheet = _spaced(step_heading(walk, width), 2).say(tr("The rule"), width, "green", bold=True)
    sheet = _spaced(sheet).add(prose(in_paragraphs(walk.step.rule), width))
    keys = _keys(_way_on(walk), width)
    calls = prose(calls_in_task(walk), width, is_tight=True) if height < ROWS_FOR_A_TASK else Sheet()
    if calls.lines and len(sheet.lines) + len(calls.lines) + len(keys.lines) + 2 <= height:
        sheet = _spaced(sheet).say(tr("What you can use"), width, bold=True).add(calls)
    return sheet.above(keys, height)


def calls_in_task(walk: Walk) -> str:
    """Empty for a whole lesson, which may be a teacher's, so that we don't know what its lists are about."""
    exercise = walk.step.exercise_in(walk.lesson)
    if exercise is None or walk.unit.whole_lesson or not has_rule(walk.step, walk.lesson):
        return ""
    task = task_of(exercise, walk.lesson.read(walk.lesson.in_my_language("README.md")))
    lists = [block for block in task.split("\n\n") if block.startswith("- `")]
    return lists[0] if len(lists) == 1 else ""


def broken_page(walk: Walk, reason: str, width: int, height: int) -> Sheet:
    sheet = _spaced(step_heading(walk, width)).say(tr("This part of the step cannot be shown."), width, bold=True)
    return sheet.say(reason, width, "amber").above(_keys((tr("n skip"), "skip"), width), height)


def _spaced(sheet: Sheet, lines: int = 1) -> Sheet:
    return sheet.to(len(sheet.lines) + lines)


def _keys(main: Offer, width: int, *more: Offer) -> Sheet:
    others = [*more, (tr("← back"), "back"), (tr("esc all steps"), "contents"), (tr("q leave"), "app.quit")]
    return key_row(main, others, width)


def _way_on(walk: Walk) -> Offer:
    """The key that leaves the part in sight, with what it leads to."""
    words = {
        StepPhase.SHELL: tr("Enter: open the shell"),
        StepPhase.STORY: tr("Enter: watch the run"),
        StepPhase.TURN: tr("Enter: your turn"),
        StepPhase.RULE: tr("Enter: the rule"),
        StepPhase.WRITING: tr("Enter: write the rule")
        if has_rule(walk.step, walk.lesson)
        else tr("Enter: your prediction"),
    }
    return words[walk.next_part] if walk.next_part else tr("Enter: go on"), "forward"


def _situation_page(walk: Walk, width: int, height: int) -> Sheet:
    """The text, and below it the nodes that it speaks of, if there is room for them."""
    sheet = _spaced(step_heading(walk, width)).add(prose(in_paragraphs(walk.step.situation), width))
    keys = _keys(_way_on(walk), width)
    rows = min(height - len(sheet.lines) - len(keys.lines) - 1, TALLEST_PICTURE)
    if walk.step.story and rows >= LOWEST_PICTURE:
        picture = draw_picture(walk.current.story[0], width, rows)
        if len(picture.lines) <= rows and not picture.overflow:
            sheet = _spaced(sheet).add(Sheet(list(picture.lines)))
    return sheet.above(keys, height)


def _shell_page(walk: Walk, shell: Shell, width: int, height: int) -> Sheet:
    if walk.is_typing:
        main = (tr("Enter: run it"), "forward") if shell.command else _way_on(walk)
        others = [(tr("Tab edit it"), "")] if shell.suggestion and not shell.line else []
        others += [(tr("↑ earlier commands"), ""), (tr("Esc: skip, and more"), "typing(False)")]
        keys = key_row(main, others, width)
    else:
        keys = _keys(_way_on(walk), width, (tr("e type"), "typing(True)"))
    what_to_try = in_paragraphs(walk.step.situation).rpartition("\n\n")[2]
    head = step_heading(walk, width)
    reminder = paragraph(what_to_try, width, "grey")
    if len(reminder.lines) <= height // 6:
        head.add(reminder)
    head = _spaced(head)
    rows = height - len(head.lines) - len(keys.lines)
    return head.add(shell.sheet(width, rows, has_cursor=walk.is_typing)).above(keys, height)


def _turn_page(walk: Walk, width: int, height: int) -> Sheet:
    turn = walk.current.turn
    indexes = range(len(turn.moves))
    marks = [turn.mark(index) if index in walk.current.tried else Span("") for index in indexes]
    note = tr("? marks what you cannot see")
    head = step_heading(walk, width).add(heading(turn.slide.title, note, width, "amber"))
    keys = _keys((tr("1-{last}: choose a move", last=len(turn.moves)), ""), width, (tr("n skip"), "skip"))
    return picture_page(head, turn.slide, question_sheet(turn, width, marks), keys, width, height)


def _run_page(walk: Walk, page: Page, width: int, height: int, progress: float) -> Sheet:
    count = f"{walk.at + 1}/{len(walk.pages)}"
    if walk.part is StepPhase.MOVE:
        about = tr("Your move: {move}", move=translated(walk.current.turn.moves[walk.move].text))
    else:
        about = page.slide.scene.variant
    head = step_heading(walk, width).add(heading(about, count, width, "amber"))
    words = _words(walk, page, width)
    usual_rows = most_rows([each.slide for each in walk.pages], width, is_story=walk.part is StepPhase.STORY)
    words = words.to(max(len(words.lines), usual_rows))
    polls = [each.slide.question for each in walk.pages if each.slide.question]
    question_rows = max((len(choices_sheet(poll.question, poll.answers, width).lines) for poll in polls), default=0)
    room = WordRoom(usual_rows, question_rows)
    keys = _run_keys(walk, page, width)
    return picture_page(head, page.slide, words, keys, width, height, progress=progress, room=room)


def _words(walk: Walk, page: Page, width: int) -> Sheet:
    if page.words == "round":
        return words_of(page.slide, width, is_story=walk.part is StepPhase.STORY)
    if walk.part is StepPhase.MOVE:
        return verdict_sheet(walk.current.turn.outcome(walk.move), width)
    if page.words == "conclusion":
        sheet = Sheet().say(tr("What went wrong"), width, "amber", bold=True)
        return sheet.add(prose(in_paragraphs(walk.step.harm), width, is_tight=True))
    poll = page.slide.question
    assert poll is not None
    marks = [Span("")] * len(poll.answers)
    if not walk.awaits_answer:
        marks[walk.current.answers[page.slide.at]] = Span(tr("✗ your answer"), page.slide.frame.failure, bold=True)
        marks[poll.right] = Span(tr("✓ right"), "green", bold=True)
    return choices_sheet(poll.question, poll.answers, width, marks)


def _run_keys(walk: Walk, page: Page, width: int) -> Sheet:
    skip = (tr("n skip"), "skip")
    if walk.awaits_answer and page.slide.question is not None:
        return _keys((tr("1-{last}: choose an answer", last=len(page.slide.question.answers)), ""), width, skip)
    if walk.at + 1 < len(walk.pages):
        return _keys((tr("Enter: next"), "forward"), width, skip, (tr("? what the marks mean"), "help"))
    if not walk.shows_verdict:
        return _keys(_way_on(walk), width)
    moves = walk.current.turn.moves
    if moves[walk.move].is_protocols:
        return _keys(_way_on(walk), width, (tr("1-{last} other moves", last=len(moves)), ""))
    return _keys((tr("Enter: try another move"), "forward"), width, skip)


# -- the pages that belong to no step ----------------------------------------------------------------------------------


def contents_page(walk: Walk, statuses: Sequence[Status], width: int, height: int) -> Sheet:
    sheet = _spaced(heading(walk.unit.title, legend(), width))
    for index, (each, status) in enumerate(zip(walk.unit.all, statuses, strict=True)):
        if index == len(walk.unit.main):
            sheet = _spaced(sheet).say(tr("Going further"), width, "grey")
        is_chosen = index == walk.index
        label = f"{'▸' if is_chosen else ' '}{index + 1:>2}  "
        row = paragraph(translated(each.step.title), width - 2, "blue" if is_chosen else "ink", label=label)
        row.lines[0][2:2] = [MARKS[status], Span(" ")]  # after the margin and the label
        if has_rule(each.step, each.lesson):
            row.lines[-1].append(Span(f"  {tr('(with a rule to write)')}", "grey"))
        row.places.append(Spot(0, 0, width, len(row.lines), Pressed(f"step({index})")))
        sheet.add(row)
    others = [
        (tr("↑ ↓ choose"), ""),
        (tr("n to the end"), "skip"),
        (tr("esc start page"), "start_page"),
        (tr("q leave"), "app.quit"),
    ]
    return sheet.above(key_row((tr("Enter: open this step"), "forward"), others, width), height)


def diagram_page(walk: Walk, width: int, height: int) -> Sheet:
    """The first page of an ending that has a diagram. Raises BadInput."""
    diagram = walk.unit.diagram
    assert diagram is not None
    head = heading(translated(diagram.title), walk.unit.title, width)
    picture = diagram_sheet(diagram, cache(walk.progress.passed), width)
    keys = _keys((tr("Enter: go on"), "forward"), width)
    if len(head.lines) + len(picture.lines) + len(keys.lines) < height:
        head = _spaced(head)
    return head.add(picture).above(keys, height)


def _ways_sheet(ending: Ending, width: int) -> Sheet:
    """The choice that Enter takes stands out from the others."""
    sheet = paragraph(tr("What next?"), width, "amber", bold=True)
    for number, choice in enumerate(ending.choices, 1):
        is_next = choice == ending.default
        label = f"{'▸' if is_next else ' '}{number}  "
        row = paragraph(choice.text, width, "blue" if is_next else "ink", bold=is_next, label=label)
        row.places.append(Spot(0, 0, width, len(row.lines), Pressed(f"choose({number})")))
        sheet.add(row)
    return sheet


def ending_page(walk: Walk, ending: Ending, notice: str, width: int, height: int) -> Sheet:
    foot = _ways_sheet(ending, width)
    foot.add(_keys((tr("Enter: {choice}", choice=ending.default.brief or ending.default.text), "forward"), width))
    head = heading(ending_title(walk.unit), walk.unit.title, width)
    rules = Sheet()
    for line in (*ending.rule_lines(), Span(notice or ending.trouble, "amber")):
        rules.say(line.text, width, line.tone)
    text = in_paragraphs(walk.unit.ending)
    words = _spaced(_spaced(Sheet()).add(prose(text, width)))
    if sum(len(part.lines) for part in (head, words, rules, foot)) <= height:
        return head.add(words).add(rules).above(foot, height)
    # Room is short, so the blank lines go. If that is not enough, only the text scrolls.
    return head.add(prose(text, width, is_tight=True)).above(rules.add(foot), height)
