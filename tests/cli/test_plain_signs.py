"""Output can go to a terminal or a file that lacks some signs, as on Windows."""

import io

import pytest

from consensus_lab.cli import print_plainer_signs


@pytest.mark.parametrize(
    ("encoding", "held"), [("utf-8", "✓ p1 → p2 – ≤"), ("cp1252", "+ p1 > p2 – ?"), ("ascii", "+ p1 > p2 - ?")]
)
def test_a_sign_that_the_output_lacks_is_replaced(monkeypatch: pytest.MonkeyPatch, encoding: str, held: str):
    output = io.TextIOWrapper(io.BytesIO(), encoding=encoding)
    monkeypatch.setattr("sys.stdout", output)
    print_plainer_signs()
    print("✓ p1 → p2 – ≤", end="", flush=True)
    assert output.buffer.getvalue().decode(encoding) == held
