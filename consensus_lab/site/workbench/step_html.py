"""Makes the HTML of a step, and of the ending of a lesson's steps.

The HTML is complete without scripts, and the book is made from it. The scripts in `player/step/` rearrange it, and load
the runs that `step_runs.py` makes.
"""

from __future__ import annotations

from collections.abc import Sequence
from html import escape
from typing import Any

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.grading.lessons import Exercise, Lesson
from consensus_lab.language.sentences import in_paragraphs, tr, translated
from consensus_lab.presentation.facts import called
from consensus_lab.scenarios.descriptor import descriptor
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.chapters import title_of_stop
from consensus_lab.site.figures import figure, performed, poster_picture
from consensus_lab.site.workbench.data import as_html, asks_for_a_rule, withholds_solution
from consensus_lab.site.workbench.escaping import json_attribute, without_html
from consensus_lab.site.workbench.step_markers import has_figure, lesson_in_marker, step_in_marker
from consensus_lab.site.workbench.step_runs import has_run_of_solution, round_of_harm, stem_of
from consensus_lab.steps.files import Step, steps_of
from consensus_lab.steps.own_rules import own_boards
from consensus_lab.steps.path import Stop, stop_of, stops_after
from consensus_lab.steps.replay import story_of
from consensus_lab.turns.files import load_turn
from consensus_lab.turns.moments import moment_of
from consensus_lab.turns.outcomes import outcome_of

Json = dict[str, Any]


def step_html(lesson_argument: str, name: str, *, on_page: Sequence[str] = ()) -> str:
    """Return a step, followed by its rule. `on_page` lists stories of the page, as for a figure. Raises BadInput."""
    lesson, step = step_in_marker(lesson_argument, name)
    facts: Json = {"lesson": lesson.name, "name": step.name, "files": stem_of(lesson, step)}
    facts |= _place_of(lesson, step)
    parts = []
    if step.story:
        html, facts["story"] = _story(lesson, step, on_page)
        parts.append(f'<div class="step-story">{html}</div>')
    if step.turn:
        html, facts["turn"] = _turn(step)
        parts.append(f'<div class="step-turn">{html}</div>')
    if exercise := step.exercise_in(lesson):
        html, facts["exercise"] = _exercise(lesson, step, exercise)
        parts.append(f'<div class="step-exercise" data-search-exclude>{html}</div>')
    card = _element("lesson-step", f"step-{step.name}", facts, "\n".join(parts))
    if not step.rule:
        return card
    rule = without_html(in_paragraphs(step.rule))
    return f'{card}\n\n<blockquote class="step-rule" markdown>\n\n{rule}\n\n</blockquote>'


def _place_of(lesson: Lesson, step: Step) -> Json:
    """Return the words that say which step this is, and for the last main step also the anchor of the ending."""
    main = steps_of(lesson).main
    if step.further:
        return {"place": tr("Going further")}
    place = tr("Step {number} of {count}", number=main.index(step) + 1, count=len(main))
    return {"place": place, "ending": _anchor_of_ending(lesson) if step == main[-1] else None}


def _anchor_of_ending(lesson: Lesson) -> str:
    return f"run-my-{lesson.short}"


def _element(tag: str, anchor: str, facts: Json, html: str) -> str:
    """Return one of our custom elements. Markdown does not know them, and leaves one alone only inside a <div>."""
    return f'<div class="step" id="{anchor}"><{tag} data-facts={json_attribute(facts)}>\n{html}\n</{tag}></div>'


def _story(lesson: Lesson, step: Step, on_page: Sequence[str]) -> tuple[str, Json]:
    """Return the figure of the failing story, and what the scripts need to know about it."""
    story = performed(step.story) if has_figure(step) else story_of(step.story)
    deck = deck_of(story)
    title = translated(story.scenario.title)
    asks = bool(story.polls) and not step.turn  # A turn takes the place of the story's own question.
    if has_figure(step):
        options = () if asks else ("no-quiz",)
        html = figure(step.story, *options, on_page=on_page)
    else:
        html = _figure_of_own_story(deck, title, stem_of(lesson, step))
    if lesson.own and step.harm:  # A chapter says this in its own words.
        html += f'<div class="step-harm">{_paragraphs(in_paragraphs(step.harm))}</div>'
    return html, {"title": title, "asks": asks, "isHarmless": step.harmless, "harm": round_of_harm(deck)}


def _figure_of_own_story(deck: Deck, title: str, stem: str) -> str:
    harm = round_of_harm(deck)
    picture = poster_picture(deck.slide(harm), stem, alt=deck.sentence(harm))
    caption = f'<figcaption><h6 role="presentation">{escape(title)}</h6></figcaption>'
    return f'<figure class="story">{caption}<div class="story-picture">{picture}</div></figure>'


def _turn(step: Step) -> tuple[str, Json]:
    """Return the turn as a question whose answers are folded away, and what the scripts need to know about it."""
    turn = load_turn(step.turn)
    moment = moment_of(turn)
    node = called(moment.node)
    choices = ""
    answers = ""
    moves = []
    for move in turn.moves:
        outcome = outcome_of(moment, move)
        choices += f"<li>{escape(translated(move.text))}</li>"
        answers += f"<li><strong>{escape(outcome.verdict)}</strong> <span>{_inline(outcome.why)}</span></li>"
        moves.append({"name": move.name, "isProtocols": move.is_protocols, "isHarmful": outcome.is_harmful})
    who = escape(tr("Be {node}", node=node))
    summary = escape(tr("What follows from each move of {node}", node=node))
    html = (
        f'<p class="step-question"><b>{who}{tr(".")}</b> <span>{_inline(in_paragraphs(turn.question))}</span></p>'
        f'<ol class="step-choices">{choices}</ol>'
        f'<details class="tip" data-search-exclude><summary>{summary}</summary><ol>{answers}</ol></details>'
    )
    return html, {"title": tr("Be {node}", node=node), "moves": moves}


def _paragraphs(markdown: str) -> str:
    """Convert a text of a step or a turn, which may have Markdown but no HTML."""
    return as_html(without_html(markdown), "step")


def _inline(markdown: str) -> str:
    """Convert a short text to HTML that can stand inside a line."""
    paragraphs = _paragraphs(markdown).removeprefix("<p>").removesuffix("</p>")
    return paragraphs.replace("</p>\n<p>", "<br>")


def _exercise(lesson: Lesson, step: Step, exercise: Exercise) -> tuple[str, Json]:
    """Return the sentence that stands in for the editor, and what the scripts need to open that."""
    link = f'<a href="lesson-{lesson.short}.html">{escape(lesson.title)}</a>'
    sentence = tr(
        "This step continues with exercise {number} of the lesson {lesson}.", number=exercise.number, lesson=link
    )
    facts = {
        "name": exercise.name,
        "rule": exercise.rule,
        "isRule": asks_for_a_rule(lesson, step),
        "start": step.start,
        "replays": bool(step.replayed_story),
        "isSameRun": not step.replay,
        "hasSolution": not withholds_solution(lesson, exercise),
        "hasRunOfSolution": has_run_of_solution(lesson, step),
    }
    return f"<p>{sentence}</p>", facts


def ending_html(lesson_argument: str) -> str:
    """Return the text after a lesson's main steps, and the offer to run the learner's protocol. Raises BadInput."""
    lesson = lesson_in_marker(lesson_argument)
    steps = steps_of(lesson)
    boards = own_boards(lesson)
    on_board = [part.exercise.name for part in boards[0].parts] if boards else []
    rules = []
    for step in steps.all:
        exercise = step.exercise_in(lesson)
        if exercise and asks_for_a_rule(lesson, step):
            names = {"step": step.name, "name": exercise.name, "rule": exercise.rule}
            rules.append(names | {"further": step.further, "isOnBoard": exercise.name in on_board})
    text = f'<div class="step-ending">{_paragraphs(in_paragraphs(steps.ending))}</div>'
    ahead = stops_after(lesson)
    graded = [exercise.name for exercise in lesson.required]
    facts = {"lesson": lesson.name, "rules": rules, "graded": graded, "onward": _links_onward(ahead)}
    leads_to_system = bool(stop_of(lesson) and ahead and ahead[0].system)
    ending = _element("lesson-ending", _anchor_of_ending(lesson), {**facts, "leadsToSystem": leads_to_system}, text)
    return f"{ending}\n\n{_system_html(lesson, ahead)}" if leads_to_system else ending


def _links_onward(ahead: Sequence[Stop]) -> list[Json]:
    """Return the link to the next stop of the path, and to the one after it if the next one may be skipped."""
    if not ahead:
        return []
    links = [{"address": ahead[0].address(), "label": tr("Next: {title}", title=title_of_stop(ahead[0]))}]
    if ahead[0].optional and len(ahead) > 1:
        links.append({"address": ahead[1].address(), "label": tr("Skip to {title}", title=title_of_stop(ahead[1]))})
    return links


def _system_html(lesson: Lesson, ahead: Sequence[Stop]) -> str:
    """Return the card of the real system that is the next stop after this lesson."""
    stop, *later_stops = ahead
    system = stop.own_system
    assert system is not None
    parts = descriptor(stop.system).function(system.parts)()
    for part in parts:
        for rule in part["rules"]:
            rule["sources"] = [source | _where_to_write(**source) for source in rule["sources"]]
    command = " ".join(["consensus-lab", *system.command, system.work_option])
    title = translated(load_scenario(system.story).title)
    facts = {"lesson": lesson.name, "parts": parts, "story": system.story, "title": title, "command": command}
    facts |= {"heading": title_of_stop(stop), "onward": _links_onward(later_stops)}

    heading = tr("Run my {protocol}", protocol=system.name)
    why = tr("A browser cannot start real servers, so they need [the installed program](install.md#install).")
    export = tr("In the editor of any lesson, press **More** and then **Export all progress**.")
    start = tr("Run this command in the folder of the download. It starts the servers, and guides your first visit.")
    html = (
        f'<div class="system-real"><p><b>{escape(heading)}{tr(".")}</b> {_inline(why)}</p>'
        f"<ol><li>{_inline(export)}</li>"
        f"<li>{_inline(start)}<pre><code>{escape(command)} consensus-lab-progress.json</code></pre></li></ol></div>"
    )
    return _element("own-system", stop.anchor, facts, html)


def _where_to_write(lesson: str, exercise: str) -> Json:
    """Return the address at which an exercise is written, and the faulty rule with which its step begins."""
    home = lesson_in_marker(lesson)
    stop = stop_of(home)
    for step in steps_of(home).all:
        if step.exercise == exercise and stop is not None:
            return {"address": f"{stop.page}.html#step-{step.name}", "start": step.start}
    return {"address": f"lesson-{home.short}.html", "start": ""}
