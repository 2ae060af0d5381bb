"""Lectures: text files that put cards, stories and questions in a row. A protocol has its own in `teaching/lectures/`.

Begin with `reading`, which reads such a file. `runs` plays its stories before the lecture begins, and `files`
keeps track of what has been read.
"""

from pathlib import Path

from consensus_lab.language.sentences import language
from consensus_lab.plugins.descriptor import descriptors
from consensus_lab.scenarios.reading_once import once_per_reading

SUFFIXES = (".lecture", ".lecture.txt")  # Notepad adds .txt


@once_per_reading
def lecture_files() -> dict[str, Path]:
    """The lectures of all protocols by name, in their order. Each is in the reader's language if it is translated.

    The file ``lectures/en/01_quorums.lecture`` has the name ``lecture/quorums``.
    """
    lectures: dict[str, Path] = {}
    for subject in descriptors():
        folder = subject.material("lectures")
        if folder is None:
            continue
        files: dict[str, Path] = {}
        for language_code in ("en", language()):  # a translation replaces the English file of the same name
            for file in (folder / language_code).glob("*.lecture"):
                files[file.name] = file
        for _, file in sorted(files.items()):
            name = file.stem.lstrip("0123456789").removeprefix("_")
            lectures.setdefault(f"lecture/{name}", file)
    return lectures


def is_lecture(target: str) -> bool:
    """Whether this names a lecture, as ``talk.lecture`` and ``lecture/quorums`` do, but not ``lecture/story.txt``."""
    if target.lower().endswith(SUFFIXES):
        return True
    return target.partition("/")[0] == "lecture" and "." not in target
