"""Each history on the map of consistency models is one step further down than the one before."""

import re

import pytest

from consensus_lab.check.linearizability.histories_of_runs import history_named
from consensus_lab.check.linearizability.history import Operation
from consensus_lab.site.tables import PAGES, judged_history, verdicts


def strongest(history) -> str:
    return next((model for model, allows in verdicts(history).items() if allows), "none")


def one_after_the_other(text: str):
    """``A=1`` writes 1 into x, and ``B?0`` reads 0 from it."""
    return tuple(
        Operation(client, "put", ("x", int(value)), 2 * at, 2 * at + 1, None)
        if sign == "="
        else Operation(client, "get", ("x",), 2 * at, 2 * at + 1, int(value))
        for at, (client, sign, value) in enumerate(text.split())
    )


def test_each_history_of_the_page_is_one_step_down():
    names = re.findall(r"<!-- history-by-models: (\S+)", (PAGES / "consistency.md").read_text("utf-8"))
    assert [strongest(history_named(str(PAGES / name)).history) for name in names] == [
        "linearizability",
        "sequential consistency",
        "causal consistency",
        "read your writes",
        "none",
    ]


@pytest.mark.parametrize(
    ("history", "model"),
    [
        ("A=1 B?0 B?1", "sequential consistency"),  # question 1
        ("A=1 B=2 C?1 C?2 D?2 D?1", "causal consistency"),  # question 2
        ("A=1 B?1 B?0", "read your writes"),
        ("A=1 A?0", "monotonic reads"),
    ],
)
def test_the_strongest_model_that_allows_a_history(history, model):
    assert strongest(one_after_the_other(history)) == model


def test_the_figure_draws_every_operation_and_every_verdict():
    figure = judged_history("histories/answer_first.txt")
    assert figure.count("<rect") == 5
    assert re.findall("[✓✗]", figure) == ["✗", "✗", "✗", "✓", "✓"]
