"""Prints the steps of a chapter: the failing run, the turn as a question, and the rule. The listings come later."""

import json

from bs4 import BeautifulSoup, Tag
from markdown import markdown

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.language.sentences import tr

HIGHLIGHTING = {"pymdownx.highlight": {"line_spans": "line", "pygments_lang_class": True}}
"""As in mkdocs.yml. The book needs an element for each line of a listing, to break its pages between them."""


def unfold_steps(text: Tag) -> None:
    """Make the parts of each step ordinary parts of its chapter, and print the steps' listings after the rules card.

    The answers to a turn are in a fold, so they move to the appendix like all other answers.
    """
    listings = [_listing_of(step) for step in text.select("lesson-step")]
    # A system's card is printed only at its own stop.
    for element in text.select(".step-exercise, .step-shell, .step[id*='-after-']:has(own-system)"):
        element.extract()
    wrappers = ".step, lesson-step, .step-story, .step-commands, lesson-ending, .step-ending, own-system, .system-real"
    for wrapper in text.select(wrappers):
        wrapper.unwrap()
    for rule in text.select("a.flow-rule"):  # It leads to an editor, which the book lacks.
        rule.name = "span"
        del rule["href"]
    if not any(listings):
        return
    introduction = tr("Here are the rules of this chapter in Python, as the exercises of its lesson ask for them.")
    html = BeautifulSoup(f"<p>{introduction}</p>{''.join(listings)}", "html.parser")
    if card := text.select_one(".rules-card"):
        card.insert_after(html)
    else:
        text.select("h2[id^=questions], #in-short")[0].insert_before(html)


def _listing_of(step: Tag) -> str:
    """Return the HTML of the method that a step asks for, or "" if it asks for none or its solution is withheld."""
    facts = json.loads(str(step["data-facts"]))
    if "exercise" not in facts or not (facts["exercise"]["isRule"] and facts["exercise"]["hasSolution"]):
        return ""
    lesson = find_lesson(facts["lesson"])
    exercise = lesson.exercise_named(facts["exercise"]["name"])
    title = f"{exercise.base}.{exercise.rule}" if len(exercise.rules) == 1 else exercise.base
    block = f'```python title="{title}"\n{lesson.solution(exercise).rule}\n```'
    return str(markdown(block, extensions=[*HIGHLIGHTING, "pymdownx.superfences"], extension_configs=HIGHLIGHTING))
