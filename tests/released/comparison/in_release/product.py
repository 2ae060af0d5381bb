"""The version as a whole: where it comes from, its commands, and the questions of its site."""

import json
import runpy
import sys
from typing import Any

from click.testing import CliRunner

import consensus_lab
from consensus_lab.cli import main


def origin() -> dict[str, Any]:
    """The version's number, and the places from which it has taken its modules, lessons and site."""
    from consensus_lab.grading.lessons import lessons
    from consensus_lab.site.sources import SOURCES

    modules = [module for name, module in sys.modules.items() if name.partition(".")[0] == "consensus_lab"]
    return {
        "version": consensus_lab.__version__,
        "modules": [vars(module)["__file__"] for module in modules if "__file__" in vars(module)],
        "lessons": [str(lesson.folder) for lesson in lessons()],
        "site": str(SOURCES),
    }


def command(*words: str) -> tuple[int, str]:
    """The exit code and the standard output of a command. It runs in this process, which saves the imports."""
    done = CliRunner().invoke(main, words, catch_exceptions=False)
    return done.exit_code, done.stdout


def ask(question: dict[str, Any]) -> Any:
    """What the simulator in a page of the site answers."""
    from consensus_lab.site.browser.questions import answer

    return json.loads(answer(json.dumps(question), lambda progress: None))


def free_boards() -> list[str]:
    from consensus_lab.scenarios.free import boards

    return list(boards.free_boards() if hasattr(boards, "free_boards") else boards.FREE_BOARDS)  # 0.4.0 had a table


def edition_of_problems() -> int:
    from consensus_lab.problems import problem

    return getattr(problem, "EDITION", 1)  # 0.4.0 had no editions yet


def error_on_import(file: str) -> str:
    """Why this version cannot import a file. Empty if it can."""
    try:
        runpy.run_path(file)
    except (ImportError, AttributeError) as error:
        return repr(error)
    return ""
