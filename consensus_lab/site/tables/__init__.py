"""Tables of the course that are computed from runs and searches when the site is built."""

from collections.abc import Sequence
from functools import cache
from html import escape

from consensus_lab.check.linearizability import MODELS, HistoryRuling, HistoryVerdict, Model, judge, minimise, weaker
from consensus_lab.check.linearizability.histories_of_runs import ServedHistory, history_named
from consensus_lab.check.linearizability.history import History
from consensus_lab.check.linearizability.timeline import as_text, drawn, svg, svg_of, timeline
from consensus_lab.language.sentences import tr, translated
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.problems.catalogue import Kind, kinds_by_chapter, name_of
from consensus_lab.scenarios.contrast import ContrastScript, Result, load_contrast, rows
from consensus_lab.scenarios.contrast.result import HEADINGS
from consensus_lab.site.chapters import chapters
from consensus_lab.site.sources import SOURCES, BuildFailed

PAGES = SOURCES / "pages"


def markdown_table(rows: Sequence[Sequence[str]]) -> str:
    """Return a table in Markdown, whose first row is its header."""
    header, *body = [f"| {' | '.join(row)} |" for row in rows]
    separator = "|---" * len(rows[0]) + "|"
    return "\n".join([header, separator, *body])


def problem_table() -> str:
    """Return a table with a row for each kind of practice problem, which names the first chapter that offers it."""
    kinds = kinds_by_chapter()
    row_of_kind: dict[Kind, tuple[str, str, str]] = {}
    for chapter in chapters():
        link = f"[`{chapter.page}`]({chapter.page}.md#practise)"
        for kind in kinds.get(chapter.page, ()):
            row_of_kind.setdefault(kind, (link, f"`{name_of(kind)}`", tr(kind.__doc__ or "")))
    return markdown_table([(tr("Chapter"), tr("Kind"), tr("It asks")), *row_of_kind.values()])


def contrast_table(name: str) -> str:
    """Play one script of faults on every protocol, and return its title, its lines, and a table of the results.

    Each protocol has a formula for the cost of a decision without faults. Raises BuildFailed if the measured cost
    differs.
    """
    script = load_contrast(name)
    results = _results_of(script)
    for result in results:
        if not result.costs_as_promised:
            raise BuildFailed(f"{result.player.name} costs {result.cost}, and its formula says {result.player.formula}")
    script_lines = "\n".join(line for _, line in script.beats)
    table_rows = [[translated(tr(heading)) for heading in HEADINGS]]
    for result in results:
        table_rows.append([translated(cell) for cell in result.row])
    introduction = f"### {translated(script.title)}\n\n{translated(script.summary)}"
    return f"{introduction}\n\n```text\n{script_lines}\n```\n\n{markdown_table(table_rows)}"


@cache
def _results_of(script: ContrastScript) -> list[Result]:
    """Play a script on every protocol. The results are not translated yet, so all languages share them."""
    return list(rows(script))


def invariant_list(name: str) -> str:
    """Return a list of a protocol's invariants, each with the name and the sentence that the code gives it."""
    lines = []
    for invariant in protocol(name).INVARIANTS:
        lines.append(f"- **{invariant.name}**: {translated(invariant.sentence)}" + tr("."))
    return "\n".join(lines)


# -- histories ---------------------------------------------------------------------------------------------------------
# A history lists the operations that clients have called, with their results. The build judges and draws it.


def verdicts(history: History) -> dict[str, bool]:
    """Return whether each consistency model allows a history, from the strongest model to the weakest.

    See `weaker` for the form that the history must have.
    """
    key_value_store = MODELS["kv"](0)  # Every key begins with the value 0.
    return {
        tr("linearizability"): not judge(history, key_value_store).offending,  # No part of the history violates it.
        tr("sequential consistency"): weaker.is_sequential(history),
        tr("causal consistency"): weaker.is_causal(history),
        tr("read your writes"): weaker.reads_own_writes(history),
        tr("monotonic reads"): weaker.has_monotonic_reads(history),
    }


def judged_history(name: str) -> str:
    """Return a figure of the history in this file beside the pages, with the verdict of each consistency model."""
    history = history_named(str(PAGES / name)).history
    marks = []
    for model, is_allowed in verdicts(history).items():
        if is_allowed:
            marks.append(f'<span class="allows">✓ {model}</span>')
        else:
            marks.append(f'<span class="forbids">✗ {model}</span>')
    description = "; ".join(f"{operation.client}: {operation}" for operation in history)
    picture = svg(timeline(history), description)
    caption = f"<figcaption>{' '.join(marks)}</figcaption>"
    return f'<figure class="chart history judged" data-search-exclude>\n{picture}{caption}</figure>'


def history_figure(name: str) -> str:
    """Return a figure that shows whether a history is linearizable. Raises BuildFailed if that cannot be decided.

    `name` is a file beside the pages, or a story. The figure shows a small part of the history that no order
    explains, or else the whole history with an order that explains it.
    """
    file = PAGES / name
    is_file = file.is_file()
    loaded = history_named(str(file) if is_file else name)
    # A story's history comes with its model. A file only names a model, and perhaps its initial state.
    model = loaded.model if isinstance(loaded, ServedHistory) else MODELS[loaded.model](*loaded.initial)
    verdict = judge(loaded.history, model)
    if verdict.ruling is HistoryRuling.UNKNOWN:
        raise BuildFailed(f"the history {name} is not settled: {verdict}")

    # `offending` is the part of the history that is not linearizable, if there is one.
    counterexample = minimise(verdict.offending, model) if verdict.offending else None
    if counterexample:
        picture = svg_of(counterexample)
        text = as_text(counterexample)
    else:
        picture, text = _with_linearization(verdict, model)

    if is_file:
        command = f"consensus-lab linearizable {file.name}"
        invitation = tr("Check it yourself with {file}:", file=f'<a href="{name}" download>{file.name}</a>')
    else:
        command = f"consensus-lab linearizable {name}"
        invitation = tr("Check it yourself:")
    return f"""<figure class="chart history" data-search-exclude>
<figcaption><strong>{tr(verdict.ruling.value.capitalize())}.</strong></figcaption>
{picture}
<details class="story-text"><summary>{tr("The same as text")}</summary>
<pre>{escape(text)}</pre></details>
<div class="story-command">{invitation} <code>{command}</code></div></figure>"""


def _with_linearization(verdict: HistoryVerdict, model: Model) -> tuple[str, str]:
    """Draw a linearizable history as SVG and as text, with the order of operations that explains each of its keys."""
    orders = []
    for part in verdict.parts:
        ordered_operations = ", ".join(str(operation) for operation in part.order)
        orders.append(f"{model.name_of(part.key)}: {ordered_operations}")
    diagram = timeline([operation for part in verdict.parts for operation in part.operations])
    heading = tr("An order that explains it:")
    picture = svg(diagram, f"{heading} {'; '.join(orders)}")
    text_lines = [*drawn(diagram), "", heading, *(f"  {order}" for order in orders)]
    return picture, "\n".join(text_lines)
