"""Recognizes the projects' files as they were released, even in a kit, which has no solution to compare with."""

from zlib import crc32

OF_SOLUTIONS: dict[str, tuple[int, ...]] = {
    "20_commit": (135954834, 1033051898, 3998188132, 4284035277),
    "21_log": (217806410, 2516878486, 3472371217),
    "22_store": (2178227709, 2321553281, 3373836795),
    "23_own_zookeeper": (1873066492,),
    "24_workers": (1817372300, 3293590319, 3642246595),
    "25_consensus": (569841078, 36122235, 2763461659),
}
"""The checksums of the first paragraphs of each project's solutions."""

OF_STARTING_CODE: dict[str, tuple[int, ...]] = {
    "20_commit": (2569320783,),
    "21_log": (4175732428,),
    "22_store": (13764007,),
    "23_own_zookeeper": (3179867458, 3903479436),
    "24_workers": (1246656138,),
}
"""The checksums of each project's whole exercise.py, as far as it differs from today's."""


def checksum(text: str) -> int:
    return crc32(" ".join(text.split()).encode("utf-8", "replace"))


def is_released_solution(first_paragraph: str) -> bool:
    return any(checksum(first_paragraph) in checksums for checksums in OF_SOLUTIONS.values())


def is_earlier_starting_code(text: str, lesson: str) -> bool:
    return lesson in OF_STARTING_CODE and checksum(text) in OF_STARTING_CODE[lesson]
