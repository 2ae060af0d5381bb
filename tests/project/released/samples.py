"""Makes a story file, a trace, a lecture and a link of each subject, as a user would, and notes what they mean.

`make release` runs this file with the release on its path, and stores what it prints in the release's folder.
"""

import ast
import json
import shutil
from collections.abc import Callable
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory

from consensus_lab.plugins.catalogue import scenario_path
from consensus_lab.scenarios.free.boards import free_boards
from tests.project.released.meanings import Json, ask, meaning_of, run_command

STORIES = (
    *("ping/answered", "clocks/by-stamp", "copies/two-writers", "transactions/deadlock", "two-phase-commit/storm"),
    *("three-phase-commit/commits", "voting/one-acceptor", "paxos/promise-forgotten", "multi-paxos/normal"),
    *("election/observer", "zab/four-ways", "raft/figure-8", "zookeeper/double-barrier"),
)
EDITED_STORIES = ("three-phase-commit/commits", "paxos/promise-forgotten", "zookeeper/double-barrier")
TEMPLATE = "template"
"""The lecture that `new lecture` writes if it is not told to copy one."""
LECTURES = (TEMPLATE, "three-phase-commit", "paxos-1", "multi-paxos")


def all_samples() -> dict[str, Json]:
    """Each sample has one or more files, and each file has its text and its meaning."""
    kinds = {
        "story": (_copy_story, STORIES),
        "key": (_keep_runs_of_key, ["paxos"]),
        "lecture": (_copy_lecture, LECTURES),
        "link": (_link_to_branch, STORIES),
        "edited-rule": (_link_to_edits, EDITED_STORIES),
        "playground": (_link_to_free_boards, ["boards"]),
    }
    samples = {}
    for kind, (write, names) in kinds.items():
        for name in names:
            samples[f"{kind}:{name}"] = _sample(write, name)
    return samples


def _sample(write: Callable[[str], None], name: str) -> Json:
    with TemporaryDirectory() as folder, chdir(folder):
        write(name)
        files = sorted(Path(folder).glob("*.*"))
        return {file.name: {"text": file.read_text("utf-8"), "meaning": meaning_of(file)} for file in files}


# -- each of these writes its files into the working folder ------------------------------------------------------------


def _copy_story(name: str) -> None:
    file = shutil.copy(scenario_path(name), ".")
    assert run_command("run", file, "--quiet", "--trace", "then.trace") == 0


def _keep_runs_of_key(chapter: str) -> None:
    assert run_command("problems", chapter, "--count", "3", "--seed", "kept", "--out", "quiz") == 0
    shutil.copytree(Path("quiz", "key", "runs"), ".", dirs_exist_ok=True)


def _copy_lecture(name: str) -> None:
    options = () if name == TEMPLATE else ("--from", f"lecture/{name}")
    assert run_command("new", "lecture", "mine", *options) == 0


def _link_to_branch(story: str) -> None:
    """A reader has played a story to its end, has crashed a node there, and has let one more round happen."""
    opened = ask("open", story=story, edits={})
    branch = _after_rounds(_after_first_offer(opened, "crash"), 1)
    _write_link("branch", story, opened["edition"], branch, edits={})


def _link_to_edits(story: str) -> None:
    """A reader has added a comment to every rule that a story uses, and another one has emptied the first of them.

    The first link shows that each old text still runs. It would also pass if edits were ignored, but the second not.
    """
    opened = ask("open", story=story, edits={})
    # The editor groups the rules by whether the story uses them. For a recipe it doesn't say so, and all are edited.
    used = [each for each in opened["rules"] if "used" in each["group"].lower()]
    rules = [each["rule"] for each in used or opened["rules"]]
    sources = {rule: ask("source", rule=rule) for rule in rules}
    commented = {rule: f"{source}\n    # edited\n" for rule, source in sources.items()}
    _write_link("commented", story, opened["edition"], opened, commented)

    emptied = ast.parse(sources[rules[0]])
    emptied.body[0].body = [ast.Pass()]
    _write_link("emptied", story, opened["edition"], opened, {rules[0]: ast.unparse(emptied)})


def _link_to_free_boards(_name: str) -> None:
    """A reader has made a request on each free board."""
    for number, board in enumerate(free_boards(), 1):
        opened = ask("open", story=board, edits={})
        branch = _after_rounds(_after_first_offer(opened, "submit"), 3)
        _write_link(f"board-{number}", board, opened["edition"], branch, edits={})


# -- a reader at a figure ----------------------------------------------------------------------------------------------


def _end_of(shown: Json) -> Json:
    return {"run": shown["run"], "place": {"round": shown["deck"]["last"]}}


def _after_first_offer(shown: Json, verb: str) -> Json:
    for offer in ask("offers", **_end_of(shown))["offers"]:
        if offer["verb"] == verb:
            return ask("take", **_end_of(shown), choice=offer["choice"])
    return shown


def _after_rounds(shown: Json, count: int) -> Json:
    for _ in range(count):
        answered = ask("take", **_end_of(shown), choice=None)
        if "nothing" not in answered:
            shown = answered
    return shown


def _write_link(name: str, story: str, edition: Json, shown: Json, edits: dict[str, str]) -> None:
    """Write what "Copy a link" packs at the end of the run that an answer has shown."""
    link = {"version": 4, **edition, "story": story, "edits": edits, **ask("way", **_end_of(shown))}
    Path(f"{name}.link").write_text(json.dumps(link), "utf-8")


if __name__ == "__main__":
    print(json.dumps(all_samples(), indent=1))
