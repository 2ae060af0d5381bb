"""The what-ifs of lectures: which faults their keys make, and how the run then ends."""

from pathlib import Path

from tests.released.comparison.release import Release, files_in, restored
from tests.released.comparison.runs import TEMPLATE, Json, Meanings, lecture_names
from tests.released.comparison.versions import Version

OWN = "own"
"""A lecture with `OWN_SLIDES`, which press the keys that the course's own what-ifs hardly use."""
OWN_SLIDES = """
story two-phase-commit/commits
  what if: The first message | 3 | x 1 end | -
  what if: Two messages | 1 | x 1 x 2 end | -
  what if: One digit twice | 1 | x 1 x 1 end | -
  what if: A round later | 1 | → x 1 end | -
  what if: A loss after a crash | 1 | c 2 → x 1 end | -
story three-phase-commit/commits
  what if: Messages in both directions | 4 | x 1 end | -
story paxos/value-adopted
  what if: A lost promise | 3 | x 1 end | -
  what if: A harmless pause | 3 | p 1 p 1 end | -
  what if: A request beside an impossible one | 5 | s 3 p 1 end | -
free two-phase-commit
  what if: On a free board | 0 | s 1 → x 1 end | -
  what if: On another board | 0 | n 2 s 1 → x 1 end | -
"""


def names(release: str) -> list[str]:
    return [OWN, *lecture_names(release)]


def compare_what_ifs(old: Release, today: Version, name: str, folder: Path) -> Meanings:
    """A teacher has printed the notes of her lecture, and presses the keys that they name."""
    kept = old.answer(_kept_what_ifs, name, folder)
    return kept["meaning"], today.call(restored(kept["files"], folder / "now"), "what_ifs.of_file", "mine.lecture")


def _kept_what_ifs(old: Version, name: str, folder: Path) -> Json:
    copying = () if name in (TEMPLATE, OWN) else ("--from", f"lecture/{name}")
    assert old.quick_command(folder, "new", "lecture", "mine", *copying)[0] == 0
    if name == OWN:
        file = folder / "mine.lecture"
        head, _, _ = file.read_text("utf-8").partition("\ncard ")
        file.write_text(head + OWN_SLIDES, "utf-8")
    return {"files": files_in(folder), "meaning": old.call(folder, "what_ifs.of_file", "mine.lecture")}
