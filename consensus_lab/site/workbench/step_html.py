"""Makes the HTML of a step, and of the ending of a unit.

The HTML is complete without scripts, and the book is made from it. The scripts in `player/step/` rearrange it, and load
the runs that `step_runs.py` makes.
"""

import ast
from collections.abc import Sequence
from html import escape
from typing import Any

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.own_rules import PART, OwnBoard, own_boards
from consensus_lab.course.steps.path import Stop, destination_of, path_units, stop_of, stops_after, system_stop_for
from consensus_lab.course.steps.replay import story_of
from consensus_lab.course.steps.units import LessonStep, Unit, unit_of
from consensus_lab.course.turns.files import load_turn
from consensus_lab.course.turns.moments import moment_of
from consensus_lab.course.turns.outcomes import outcome_of
from consensus_lab.grading.lessons import Exercise, Lesson
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import in_paragraphs, tr, translated
from consensus_lab.plugins.descriptor import Descriptor, descriptor, descriptors
from consensus_lab.presentation.facts import called
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.chapters import title_of_stop
from consensus_lab.site.figures import figure, performed, poster_picture
from consensus_lab.site.workbench.data import addresses_of_steps, as_html, asks_for_a_rule
from consensus_lab.site.workbench.diagram_html import diagram_html, lessons_in
from consensus_lab.site.workbench.escaping import json_attribute, without_html
from consensus_lab.site.workbench.own_solutions import withholds_solution
from consensus_lab.site.workbench.step_markers import (
    counted_steps,
    has_figure,
    lesson_in_marker,
    step_in_marker,
    unit_in_marker,
)
from consensus_lab.site.workbench.step_runs import has_run_of_solution, round_of_harm, stem_of
from consensus_lab.site.workbench.way_onward import way_onward, way_to_card

Json = dict[str, Any]


def step_html(lesson_argument: str, name: str, *, on_page: Sequence[str] = (), is_published: bool = False) -> str:
    """Return the card of a step. `on_page` lists stories of the page, as for a figure. Raises BadInput."""
    lesson, step = step_in_marker(lesson_argument, name)
    if not (step.shell or step.story or step.turn) and _needs_real_servers(lesson, step):
        return _way_to_terminal(lesson, step)
    facts: Json = {"lesson": lesson.name, "name": step.name, "files": stem_of(lesson, step)}
    facts |= _place_of(lesson, step)
    parts = []
    if step.shell:
        facts["shell"] = {"title": translated(step.title), "commands": step.shell}
        parts.append(_shell(step))
    if step.story:
        html, facts["story"] = _story(lesson, step, on_page)
        parts.append(f'<div class="step-story">{html}</div>')
    if step.turn:
        html, facts["turn"] = _turn(step)
        parts.append(f'<div class="step-turn">{html}</div>')
    if exercise := step.exercise_in(lesson):
        html, facts["exercise"] = _exercise(lesson, step, exercise, is_published=is_published)
        parts.append(f'<div class="step-exercise" data-search-exclude>{html}</div>')
    return _element("lesson-step", f"step-{step.name}", facts, "\n".join(parts))


def rule_html(lesson_argument: str, name: str) -> str:
    """Return the rule of a step in its box, or "" if the step has none. Raises BadInput."""
    _, step = step_in_marker(lesson_argument, name)
    if not step.rule:
        return ""
    rule = without_html(in_paragraphs(step.rule))
    return f'<blockquote class="step-rule" markdown>\n\n{rule}\n\n</blockquote>'


def _needs_real_servers(lesson: Lesson, step: CourseStep) -> bool:
    """Return whether each test of a step's exercise is marked ``server=True``, so that a browser can run none."""
    marks = []
    for node in lesson.parsed("test_exercise.py").body:
        if isinstance(node, ast.ClassDef) and node.name == f"Test{step.exercise}":
            calls = [call for call in ast.walk(node) if isinstance(call, ast.Call)]
            marks += [call for call in calls if ast.unparse(call.func) == "points"]
    return bool(marks) and all("server=True" in map(ast.unparse, mark.keywords) for mark in marks)


def _way_to_terminal(lesson: Lesson, step: CourseStep) -> str:
    """Return the commands that take the place of a step's editor."""
    why = tr("A browser cannot start real servers, so they need [the installed program](install.md#install).")
    export = tr("In the editor of any lesson, press **More** and then **Export all progress**.")
    start = tr(
        "Run these commands in the folder of the download. The first imports your work, and the second opens the "
        "steps that lead to “{title}”.",
        title=translated(step.title),
    )
    commands = ["consensus-lab-progress.json", unit_of(lesson, step.name).name]
    listing = "\n".join(f"consensus-lab learn steps {escape(argument)}" for argument in commands)
    return (
        f'<div class="step" id="step-{step.name}"><div class="step-exercise step-terminal" data-search-exclude>'
        f"<p>{_inline(why)}</p><ol><li>{_inline(export)}</li>"
        f"<li>{escape(start)}<pre><code>{listing}</code></pre></li></ol></div></div>"
    )


def _place_of(lesson: Lesson, step: CourseStep) -> Json:
    """Return where a step stands in its unit."""
    unit = unit_of(lesson, step.name)
    facts = {"unit": unit.name, "side": unit.label_of(step)}
    if step.further:
        return facts | {"place": tr("Going further"), "further": True}
    counted = counted_steps(unit)
    number = counted.index(LessonStep(lesson, step)) + 1
    place = tr("Step {number} of {count}", number=number, count=len(counted))
    if len(counted) == 1 and destination_of(unit) and not stop_of(unit):
        place = tr("Side trip")
    return facts | {"place": place}


def _anchor_of_ending(unit: Unit) -> str:
    return f"run-my-{unit.whole_lesson.short if unit.whole_lesson else unit.name}"


def _shell(step: CourseStep) -> str:
    """Return the figure of the subject that has a shell. Without scripts and on paper, a transcript replaces it."""
    for subject in descriptors():
        if subject.shell and "shell" in subject.markers:
            shell = subject.function(subject.markers["shell"].text)()
            transcript = escape(_transcript(subject, step.shell))
            listing = f'<div class="step-commands"><pre><code>{transcript}</code></pre></div>'
            return f'<div class="step-shell">{shell}</div>{listing}'
    raise BadInput(f"no subject has a shell for the step {step.name}")


def _transcript(subject: Descriptor, commands: Sequence[str]) -> str:
    """Run the commands, and list each with its output. The clock starts at 0, so that all builds agree."""
    interpreter = subject.code(subject.shell)(0)
    lines = []
    for command in commands:
        interpreter.run(command)
        lines += [f"> {command}", *interpreter.output]
    return "\n".join(lines)


def _element(tag: str, anchor: str, facts: Json, html: str) -> str:
    """Return one of our custom elements. Markdown does not know them, and leaves one alone only inside a <div>."""
    return f'<div class="step" id="{anchor}"><{tag} data-facts={json_attribute(facts)}>\n{html}\n</{tag}></div>'


def _story(lesson: Lesson, step: CourseStep, on_page: Sequence[str]) -> tuple[str, Json]:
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


def _turn(step: CourseStep) -> tuple[str, Json]:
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


def _exercise(lesson: Lesson, step: CourseStep, exercise: Exercise, *, is_published: bool) -> tuple[str, Json]:
    """Return the sentence that stands in for the editor, and what the scripts need to open that."""
    link = f'<a href="lesson-{lesson.short}.html">{escape(lesson.title)}</a>'
    sentence = tr(
        "This step continues with exercise {number} of the lesson {lesson}.", number=exercise.number, lesson=link
    )
    facts = {
        "name": exercise.name,
        "rule": exercise.rule,
        "methodCount": len(exercise.rules),
        "isRule": asks_for_a_rule(lesson, step),
        "start": step.start,
        "replays": bool(step.replayed_story),
        "isSameRun": not step.replay,
        "hasSolution": not withholds_solution(lesson, exercise, is_published=is_published),
        "hasRunOfSolution": has_run_of_solution(lesson, step, is_published=is_published),
    }
    return f"<p>{sentence}</p>", facts


def ending_html(unit_argument: str) -> str:
    """Return the text after a unit's main steps, and the offer to run the learner's rules. Raises BadInput."""
    unit = unit_in_marker(unit_argument)
    system_stop = system_stop_for(unit)
    home, board = _board_of(unit, system_stop)
    on_board = [part.exercise for part in board.parts] if board else []
    rules = []
    for lesson, step in unit.all:
        exercise = step.exercise_in(lesson)
        if exercise and asks_for_a_rule(lesson, step):
            rule = exercise.rule if unit.whole_lesson else tr(", ").join(exercise.rules)
            names = {"lesson": lesson.name, "step": step.name, "name": exercise.name, "rule": rule}
            if step.further and not unit.whole_lesson:  # Its method's name would mean nothing to the reader yet.
                names["title"] = translated(step.title)
            rules.append(names | {"further": step.further, "isOnBoard": exercise in on_board})
    system = system_stop.own_system if system_stop else None
    if system and system.simulation and not system.simulation_scope:  # Its card names the rules of the main steps.
        rules = [rule for rule in rules if rule["further"]]
    assigned = [
        {"lesson": lesson.name, "name": step.exercise, "step": step.name, "title": translated(step.title)}
        | {"isPrediction": not asks_for_a_rule(lesson, step)}
        for lesson, step in unit.main
        if step.exercise
    ]
    lesson_names = sorted({str(each["lesson"]) for each in (*rules, *assigned)} | lessons_in(unit.diagram))
    facts: Json = {"lesson": home.name, "lessons": lesson_names, "rules": rules}
    facts |= {"assigned": assigned, "hasExercises": any(step.exercise for _, step in unit.all)}

    next_system = system_stop if system_stop in stops_after(unit) else None
    if board:
        # An offer such as "Run my ZAB" must not be taken for the real servers of the next card.
        offer = tr("{offer}, in the simulator", offer=board.offer) if next_system else board.offer
        facts["board"] = {"offer": offer, "number": board.number}
    facts["onward"] = way_to_card(next_system) if next_system else way_onward(unit)
    text = f'{diagram_html(unit.diagram)}<div class="step-ending">{_paragraphs(in_paragraphs(unit.ending))}</div>'
    ending = _element("lesson-ending", _anchor_of_ending(unit), facts, text)
    return f"{ending}\n\n{_system_html(unit, system_stop)}" if system_stop else ending


def _board_of(unit: Unit, system_stop: Stop | None) -> tuple[Lesson, OwnBoard | None]:
    """Return the free board that an ending offers, with its lesson. A recipe has already run in its own step."""
    if lesson := unit.whole_lesson:
        return lesson, None if lesson.command else next(iter(own_boards(lesson)), None)
    if system_stop:  # Parts of a server do nothing until a client asks, and the visit to real servers has clients.
        return unit.lessons[0], None
    for placed in unit.main:
        for board in own_boards(placed.lesson):
            if any(part.exercise == placed.exercise and part.role == PART for part in board.parts):
                return placed.lesson, board
    return unit.lessons[0], None


def _system_html(unit: Unit, stop: Stop) -> str:
    """Return the card of a real system. If the path has passed its stop, the card returns as a side trip."""
    system = stop.own_system
    assert system is not None
    subject = descriptor(stop.system)
    parts = subject.function(system.parts)()
    rules = [rule for part in parts for rule in part["rules"]]
    _add_where_to_write([source for rule in rules for source in rule["sources"]])
    _add_when_asked(rules, unit)
    command = " ".join(["consensus-lab", *system.command, system.work_option])
    facts: Json = {"lesson": unit.lessons[0].name, "parts": parts, "command": command, "isServer": not stop.program}
    is_stop = stop in stops_after(unit)
    facts |= {"heading": title_of_stop(stop), "isStop": is_stop, "onward": way_onward(unit) if is_stop else {}}
    anchor = stop.anchor
    start = tr("Run this command in the folder of the download. It starts the servers, and guides your first visit.")
    if not is_stop:
        anchor = f"{stop.anchor}-after-{unit.name}"
    elif system.simulation:
        facts |= {"simulation": subject.absolute(system.simulation), "scope": translated(system.simulation_scope)}
    elif system.story:
        facts |= {"story": system.story, "title": translated(load_scenario(system.story).title)}
    if is_stop and (system.simulation_scope or not (system.simulation or system.story)):
        # No simulation has shown all that is going to happen.
        start = tr("Run this command in the folder of the download. {about}", about=translated(system.about))

    offer = translated(system.offer)
    facts["offer"] = offer
    why = tr("A browser cannot start real servers, so they need [the installed program](install.md#install).")
    export = tr("In the editor of any lesson, press **More** and then **Export all progress**.")
    html = (
        f'<div class="system-real"><p><b>{escape(offer)}{tr(".")}</b> {_inline(why)}</p>'
        f"<ol><li>{_inline(export)}</li>"
        f"<li>{_inline(start)}<pre><code>{escape(command)} consensus-lab-progress.json</code></pre></li></ol></div>"
    )
    return _element("own-system", anchor, facts, html)


def _add_when_asked(rules: Sequence[Json], unit: Unit) -> None:
    """Add to each rule whether the path has asked for it by the end of this unit, asks for it later, or never does."""
    units_ahead = {stop.unit for stop in stops_after(unit)}
    asked = {}
    for other in path_units():
        for lesson, step in other.main:
            asked[lesson.name, step.exercise] = "later" if other.name in units_ahead else "so far"
    for rule in rules:
        source = rule["sources"][0]  # Any other exercise only repeats the rule.
        rule["asked"] = asked.get((source["lesson"], source["exercise"]), "never")


def _add_where_to_write(sources: Sequence[Json]) -> None:
    """Add to each exercise the address at which it is written, and the faulty rule with which its step begins."""
    for name in {source["lesson"] for source in sources}:
        lesson = lesson_in_marker(name)
        addresses = addresses_of_steps(lesson)
        starts = {step.exercise: step.start for step in steps_of(lesson).all}
        for source in sources:
            if source["lesson"] == name:
                source["address"] = addresses.get(source["exercise"], f"lesson-{lesson.short}.html")
                source["start"] = starts.get(source["exercise"], "")
