"""The usual slips of a beginner are named in the verdict."""

import pytest

from consensus_lab.check.engine.freeze import Unfreezable, freeze_message
from consensus_lab.grading.promises.slips import with_advice


@pytest.mark.parametrize(
    ("code", "advice"),
    [
        ("seats.apend(1)", " Did you mean append?"),
        ("saets", " Did you mean seats?"),
        ("sortde(seats)", " Did you mean sorted?"),
        ("list(names)", " Is an await missing?"),
        ("names.sort()", " Is an await missing?"),
        ("seats.quorum", ""),
        ("raise AttributeError", ""),
        ("def rule(): seats += 1\nrule()", ""),
        ("seats + 1", ""),
    ],
)
def test_an_error_gets_advice_only_if_there_is_a_likely_cause(code, advice):
    async def children(): ...

    names = children()
    names.close()
    with pytest.raises((AttributeError, NameError, TypeError)) as raised:
        exec(code, {"seats": [], "names": names})
    assert with_advice("It failed.", raised.value) == f"It failed.{advice}"


def test_a_message_without_its_decorator_is_told_so():
    class Ask: ...

    with pytest.raises(Unfreezable, match="write @message above its class"):
        freeze_message(Ask())
