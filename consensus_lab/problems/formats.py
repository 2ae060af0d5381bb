"""Sheets and keys as Markdown, as HTML and as Moodle's XML."""

import re
from collections.abc import Iterable, Sequence
from html import escape
from pathlib import Path
from string import Template

from consensus_lab.language.sentences import language, tr
from consensus_lab.problems.problem import Problem, listed


def filled(template: str, **values: object) -> str:
    return Template(Path(__file__).with_name("templates").joinpath(template).read_text("utf-8")).substitute(values)


def _how(problem: Problem) -> str:
    return tr("Tick all that are right." if problem.several else "Tick one.") if problem.options else ""


def _tags(tag: str, texts: Iterable[object]) -> str:
    return "".join(f"<{tag}>{escape(str(text))}</{tag}>" for text in texts)


def statement(problem: Problem) -> str:
    """The HTML of all that comes before the options."""
    rows = "".join(f"<tr>{_tags('td' if at else 'th', row)}</tr>" for at, row in enumerate(problem.table))
    table = f'<table cellpadding="4">{rows}</table>' if rows else ""  # for Moodle, which does not get our styles
    return f"{_tags('p', [problem.given])}{table}<p>{_tags('strong', [problem.question])} {_how(problem)}</p>"


def _answer(problem: Problem, *, shown: bool) -> str:
    return tr("Answer: {answer}", answer=listed(problem.right, "; ") if shown else "_" * 16)


def markdown(title: str, note: str, problems: Sequence[Problem], commands: Sequence[str] = ()) -> str:
    """A sheet, or its key if there are `commands` that play the runs. Title and note may have a user's text."""
    title, note = (re.sub(r"([\\`*_\[\]<>&#|~$])", r"\\\1", text) for text in (title, note))
    parts = [f"# {title}", note]
    for at, problem in enumerate(problems):
        rows = [f"| {' | '.join(map(str, row))} |" for row in problem.table]
        rows[1:1] = ["|" + "---|" * len(row) for row in problem.table[:1]]
        asked = f"**{problem.question}** {_how(problem)}".strip()
        parts += [f"## {at + 1}. {problem.title}", problem.given, "\n".join(rows), asked]
        if commands:
            parts += [f"**{_answer(problem, shown=True)}**", problem.reason, f"`{commands[at]}`"]
        else:
            parts.append("\n".join(f"- [ ] {option}" for option in problem.options) or _answer(problem, shown=False))
    return "\n\n".join(filter(None, parts)) + "\n"


def article(title: str, note: str, problems: Sequence[Problem], commands: Sequence[str] = ()) -> str:
    """The same as a part of a `page`."""
    parts = [_tags("h1", [title]), _tags("p", [note])]
    for at, problem in enumerate(problems):
        end = f'<p class="answer">{escape(_answer(problem, shown=bool(commands)))}</p>'
        if commands:
            end += _tags("p", [problem.reason]) + _tags("code", [commands[at]])
        elif problem.options:
            end = f'<ul class="{"several" if problem.several else "one"}">{_tags("li", problem.options)}</ul>'
        parts.append(f"<section><h2>{at + 1}. {escape(problem.title)}</h2>{statement(problem)}{end}</section>")
    return "\n".join(["<article>", *parts, "</article>"])


def page(title: str, articles: Iterable[str]) -> str:
    return filled("page.html", language=language(), title=escape(title), articles="\n".join(articles))


def moodle_question(problem: Problem, category: str, name: str) -> str:
    """The right options share the points, and a wrong tick costs them all, so that ticking everything does not pay."""
    if problem.options:
        kind, share = "multichoice", round(100 / len(problem.right), 5)
        marks = {option: share if option in problem.right else -100 * problem.several for option in problem.options}
    else:
        kind = "numerical" if problem.right[0][-1].isdigit() else "shortanswer"
        marks = {re.sub("(?=[A-Z])", gap, problem.right[0]): 100 for gap in ("", " ")}
    answers = "".join(f'<answer fraction="{mark:.7g}">{_tags("text", [text])}</answer>' for text, mark in marks.items())
    texts = {"category": category, "name": name, "statement": statement(problem), "reason": escape(problem.reason)}
    texts |= {"kind": kind, "single": str(not problem.several).lower()}
    return filled("question.xml", answers=answers, **{key: escape(text) for key, text in texts.items()})
