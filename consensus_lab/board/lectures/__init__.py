"""Lectures: text files that put cards, stories and questions in a row. Those of the course are in `en/` and `zh/`."""

from __future__ import annotations

from pathlib import Path

from consensus_lab.language.sentences import language

SUFFIXES = (".lecture", ".lecture.txt")  # Notepad adds .txt


def lecture_files() -> dict[str, Path]:
    """The lectures of the course by name, in their order, and in the language that is spoken now."""
    files = sorted((Path(__file__).parent / language()).glob("*.lecture"))
    return {f"lecture/{file.stem.partition('_')[2]}": file for file in files}


def is_lecture(target: str) -> bool:
    """Whether this is meant as a lecture. A scenario file in a folder named lecture is not."""
    return target.lower().endswith(SUFFIXES) or (target.partition("/")[0] == "lecture" and "." not in target)
