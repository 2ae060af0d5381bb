"""The service of the chapter on linearizability fails as the page shows, and is right with the change that it names."""

import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.language.catalogue import CHOSEN, speaking
from consensus_lab.site.reference import kernel_reference

COURSE = Path(__file__).parents[2] / "site"


def blocks(folder: str) -> tuple[str, str]:
    page = (COURSE / folder / "linearizability.md").read_text(encoding="utf-8")
    code, report = (re.findall(rf"```{kind}\n(.*?)```", page, re.DOTALL)[-1] for kind in ("python", "text"))
    return code, report


def shapes(report: str) -> set[str]:
    """The kinds of lines, without the drawing. Another seed may have other numbers, and one client more or less."""
    lines = (line for line in report.splitlines() if "s1" in line or "LINEARIZABLE" in line)
    return {re.split("[;；]", re.sub(r"\d+", "N", line).strip())[0] for line in lines}


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.long
@pytest.mark.parametrize(("folder", "language"), [("pages", "en"), ("zh", "zh")])
def test_the_report_is_the_one_that_fuzz_prints(folder: str, language: str) -> None:
    code, report = blocks(folder)
    Path("tickets.py").write_text(code, encoding="utf-8")
    with speaking(language):
        printed = CliRunner(env={CHOSEN: language}).invoke(main, ["fuzz", "tickets.py"]).output
    assert shapes(report) <= shapes(printed)


@pytest.mark.long
def test_the_server_is_right_if_it_forces_its_record() -> None:
    Path("forced.py").write_text(blocks("pages")[0].replace("ctx.append", "ctx.force"), encoding="utf-8")
    assert CliRunner().invoke(main, ["fuzz", "forced.py", "--seeds", "30"]).exit_code == 0


def test_the_reference_has_properties_constants_and_class_variables() -> None:
    lines = kernel_reference().splitlines()
    for line in ("`processes`", "`decisions`", "`chronicle`", "`leads`", "`key_fields`", "### CLIENT", "### Service"):
        assert line in lines
