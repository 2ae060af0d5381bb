"""Makes the HTML of the diagram with which a unit's ending begins.

It calls no rule the reader's own. `player/step/ending.js` marks those that have passed their tests.
"""

from html import escape

from consensus_lab.course.steps.files import Arrow, Diagram
from consensus_lab.course.steps.units import rules_on
from consensus_lab.language.sentences import tr, translated
from consensus_lab.site.workbench.data import addresses_of_steps


def lessons_in(diagram: Diagram | None) -> set[str]:
    """Return the names of the lessons whose rules a diagram shows."""
    arrows = diagram.arrow if diagram else ()
    return {placed.lesson.name for arrow in arrows for placed, _ in rules_on(arrow)}


def diagram_html(diagram: Diagram | None) -> str:
    """Return "" if there is no diagram. Raises BadInput."""
    if diagram is None:
        return ""
    title = escape(translated(diagram.title))
    roles = "".join(f"<b>{escape(translated(role))}</b>" for role in (diagram.left, diagram.right))
    rows = "".join(_row(arrow, diagram) for arrow in diagram.arrow)
    note = escape(tr("Each rule from the steps stands beside the message that it handles."))
    mark = escape(tr("Yours, and it passes its tests"))
    return (
        f'<div class="flow" role="group" aria-label="{title}"><div class="flow-title">{title}</div>'
        f'<div class="flow-roles" aria-hidden="true">{roles}</div>{rows}'
        f'<div class="flow-note">{note} <span class="flow-legend">✓ {mark}</span></div></div>'
    )


def _row(arrow: Arrow, diagram: Diagram) -> str:
    rules = []
    for placed, exercise in rules_on(arrow):
        lesson = placed.lesson
        address = addresses_of_steps(lesson).get(exercise.name, f"lesson-{lesson.short}.html")
        names = f'data-lesson="{escape(lesson.name)}" data-name="{escape(exercise.name)}"'
        rules.append(f'<a class="flow-rule" href="{escape(address)}" {names}>{escape(exercise.rule)}</a>')
    side = "left" if arrow.points_left else "right"
    receiver = escape(translated(diagram.left if arrow.points_left else diagram.right))  # for a screen reader
    phase = f'<div class="flow-phase"><b>{escape(translated(arrow.phase))}</b></div>' if arrow.phase else ""
    return (
        f'{phase}<div class="flow-arrow" data-to="{side}"><div class="flow-message">{escape(arrow.message)}</div>'
        f'<div class="flow-handling" role="group" aria-label="{receiver}">{tr(", ").join(rules)} '
        f"<span>{escape(translated(arrow.does))}</span></div></div>"
    )
