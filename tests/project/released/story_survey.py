"""Prints, as JSON, what the stories and free boards of an earlier release were. `story_archives` starts it.

It runs with that release on its path instead of today's code, so it may only use names that every release has had.
"""

import importlib
import inspect
import json
import sys
import tomllib
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from consensus_lab.board.deck import deck_of
from consensus_lab.kernel.cast import cast_words
from consensus_lab.language.catalogue import languages, speaking
from consensus_lab.language.sentences import translated
from consensus_lab.scenarios.free.boards import free_board
from consensus_lab.scenarios.scenario import Performance, load_scenario


def first_module(*names: str) -> Any:
    """The first of these modules that the release has, or None."""
    for name in names:
        with suppress(ModuleNotFoundError):
            return importlib.import_module(f"consensus_lab.{name}")
    return None


CATALOGUE = first_module("plugins.catalogue", "scenarios.plugins.catalogue", "scenarios.catalogue")
TURN_FILES = first_module("course.turns.files", "turns.files")  # There have been turns since 0.7.0.


def survey() -> dict[str, Any]:
    stories = {}
    sentences: set[str] = set()
    for name, path in CATALOGUE.scenario_files().items():
        performance = load_scenario(name).perform()
        stories[name] = story(path, performance)
        sentences.update(narration(performance))
        sentences.update(texts_in(tomllib.loads(stories[name]["still"])))
    boards = {name: board(name) for name in board_names()}
    sentences.update(each["title"] for each in boards.values())
    return {
        **({"turns": turns()} if TURN_FILES else {}),
        "stories": stories,
        "boards": boards,
        "defaults": {name: defaults(name) for name in CATALOGUE.protocols()},
        "translations": {code: translations(sentences, code) for code in languages() if code != "en"},
    }


def story(path: Path, performance: Performance) -> dict[str, Any]:
    still = path.parent.parent / "stills" / f"{CATALOGUE.scenario_name(path)}.toml"
    return {
        "file": path.name,
        "text": path.read_text("utf-8"),
        "still": still.read_text("utf-8") if still.is_file() else "",
        "invariants": [invariant.name for invariant in performance.scenario.cast.invariants],
        "rounds": [list(one.numbers) for one in deck_of(performance).rounds],
        "steps": [str(step.choice) for step in performance.trace],
    }


def narration(performance: Performance) -> Iterator[str]:
    yield performance.scenario.title
    yield performance.scenario.summary
    for sentences in performance.captions.values():
        yield from sentences
    for fold in performance.folds.values():
        yield fold.sentence
    for poll in performance.polls.values():
        yield poll.question
        yield from poll.answers


def texts_in(value: object) -> Iterator[str]:
    """The keys and texts in the file of a still, at any depth."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict):
        for part in (*value, *value.values()):
            yield from texts_in(part)


def turns() -> dict[str, list[str]]:
    """The names of the moves of each turn, in their order. A star marks the protocol's move."""
    moves_by_turn = {}
    for protocol_name in CATALOGUE.protocols():
        for name in TURN_FILES.turns_of(protocol_name):
            moves = TURN_FILES.load_turn(name).moves
            moves_by_turn[name] = [f"*{move.name}" if move.is_protocols else move.name for move in moves]
    return moves_by_turn


def board_names() -> list[str]:
    boards = importlib.import_module(free_board.__module__)
    return list(boards.free_boards() if hasattr(boards, "free_boards") else boards.FREE_BOARDS)  # 0.4.0 had a table


def board(name: str) -> dict[str, Any]:
    scenario = free_board(name)
    return {
        "title": scenario.title,
        "protocol": scenario.cast.protocol,
        "cast": dict(cast_words(scenario.cast.parameters)),
    }


def defaults(name: str) -> dict[str, str]:
    parameters = inspect.signature(CATALOGUE.protocol(name).cast).parameters
    return dict(cast_words({word: parameter.default for word, parameter in parameters.items()}))


def translations(sentences: set[str], code: str) -> dict[str, str]:
    with speaking(code):
        found = {sentence: translated(sentence) for sentence in sorted(sentences)}
    return {sentence: translation for sentence, translation in found.items() if translation != sentence}


if __name__ == "__main__":
    json.dump(survey(), sys.stdout)
