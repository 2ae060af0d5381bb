"""Draws runs of the learner's rule in another process, so that nothing that the rule does can harm the screen.

The child reads a line of JSON for each request, and answers with a pickled `Film`. It ends when its input does.
"""

import dataclasses
import faulthandler
import io
import json
import os
import pickle
import subprocess
import sys
import threading
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.board.slide import Slide
from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.steps.replay import Replay, Unrepeatable, replay, story_of
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.loading import loadable
from consensus_lab.grading.runner.launcher import surroundings
from consensus_lab.grading.workbook import Workbook
from consensus_lab.installation import python_command
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import language, tr
from consensus_lab.net.platforms.processes import end_group, start_group
from consensus_lab.user_code.debugging import unnoticed
from consensus_lab.user_code.time_limit import time_limit
from consensus_lab.user_code.user_modules import load_module

IMPORT_SECONDS = 3
"""The processor time that the top level of the learner's file may take."""
GIVE_UP_SECONDS = 60
"""After so long the child ends itself. Only a call into C, which no time limit can interrupt, lasts until then."""
GIVE_UP_SEARCH_SECONDS = 300
"""The same for a search, which takes a quarter of a minute at most on a slow computer."""
MOST_ROUNDS = 60
"""Of a longer run, only the end is shown."""
USERS_MODULE = "consensus_lab_user_"
"""How the name of a module begins that was loaded from a user's file."""


class Film(NamedTuple):
    """The pictures of a run. It has none if the rule could not be run."""

    slides: tuple[Slide, ...] = ()
    first: int = 0  # the index of the slide at which to begin
    ending: str = ""  # the error that has ended the run, or why there is no run
    shows_harm: bool = False


class Replayer:
    """The screen's handle on the child. `replay` and `search` wait for it, so call them in a thread."""

    def __init__(self, lesson: Lesson, step: CourseStep) -> None:
        self._setup = {"folder": str(lesson.folder), "step": dataclasses.asdict(step), "language": language()}
        self._turn = threading.Lock()  # held during a request
        self._is_closed = False
        self._process = self._start()

    def _start(self) -> subprocess.Popen[bytes]:
        code = f"from {__name__} import serve; serve()"
        command = python_command("-c", code, json.dumps(self._setup))
        pipe = subprocess.PIPE
        return start_group(command, env=surroundings(), stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL)

    def replay(self, file: Path) -> Film:
        """The step's story on the rule in this file."""
        return self._ask({"rule": os.path.abspath(file)})

    def search(self, file: Path) -> Film:
        """A whole run in which the rule in this file does harm. If none is found, the film only says so."""
        return self._ask({"rule": os.path.abspath(file), "search": True})

    def interrupt(self) -> None:
        """Give up the request that is under way, if any. The next one gets a new process."""
        if self._turn.locked():
            end_group(self._process)

    def _ask(self, request: dict[str, object]) -> Film:
        with self._turn:
            if self._process.poll() is not None and not self._is_closed:
                self._end_process()
                self._process = self._start()
            requests, answers = self._process.stdin, self._process.stdout
            assert requests is not None
            assert answers is not None
            try:
                requests.write(json.dumps(request).encode() + b"\n")
                requests.flush()
                film: Film = pickle.load(answers)
            except OSError, EOFError, ValueError, pickle.UnpicklingError:
                self._end_process()
                return Film(ending=tr("This run cannot be shown, because your code did not let it finish."))
            return film

    def _end_process(self) -> None:
        if self._process.returncode is None:
            end_group(self._process)
        for pipe in (self._process.stdin, self._process.stdout):
            with suppress(OSError):
                assert pipe is not None
                pipe.close()

    def close(self) -> None:
        self._is_closed = True
        self.interrupt()
        with self._turn:
            self._end_process()


# -- in the child ------------------------------------------------------------------------------------------------------


def serve() -> None:
    setup = json.loads(sys.argv[1])
    # The learner's code gets the null device, so that `input` and `print` cannot disturb the two pipes.
    requests = os.fdopen(os.dup(0), "rb")
    answers = os.fdopen(os.dup(1), "wb")
    null_device = os.open(os.devnull, os.O_RDWR)
    os.dup2(null_device, 0)
    os.dup2(null_device, 1)

    lesson, step = Lesson(Path(setup["folder"])), CourseStep(**setup["step"])
    with speaking(setup["language"]):
        with suppress(Exception):  # This only imports ahead, while the learner is typing.
            story_of(step.replayed_story)
        for line in requests:
            request = json.loads(line)
            patience = GIVE_UP_SEARCH_SECONDS if "search" in request else GIVE_UP_SECONDS
            faulthandler.dump_traceback_later(patience, exit=True)
            answer = _answer(lesson, step, request)
            faulthandler.cancel_dump_traceback_later()
            answers.write(answer)
            answers.flush()


def _answer(lesson: Lesson, step: CourseStep, request: dict[str, Any]) -> bytes:
    file = Path(request["rule"])
    try:
        with unnoticed():
            # The tests are running meanwhile, and may be writing a copy of their own.
            file = loadable(Workbook(lesson, file), step.exercise, folder_name="replayed").exercise
            with time_limit(IMPORT_SECONDS):
                load_module(file)
            if "search" in request:
                return _pickled(_searched(lesson, step, file))
            return _pickled(_film_of(replay(lesson, step, file)))
    except Unrepeatable as error:
        return _pickled(Film(ending=str(error)))
    except (Exception, SystemExit, TimeLimit) as error:
        return _pickled(Film(ending=tr("This run cannot be shown: {reason}", reason=error)))


def _searched(lesson: Lesson, step: CourseStep, file: Path) -> Film:
    from consensus_lab.course.steps.harm import search_for_harm  # It loads the model checker.

    found = search_for_harm(Workbook(lesson, file), lesson.exercise_named(step.exercise))
    return _film_of(found.run) if found.run else Film(ending=found.sentence)


def _film_of(run: Replay | None) -> Film:
    if run is None:
        return Film()
    rounds = range(run.deck.last + 1)[-MOST_ROUNDS:]
    slides = tuple(run.deck.slide(at) for at in rounds)
    return Film(slides, max(run.first - 1 - rounds.start, 0), run.error, run.shows_harm)


class _Pickler(pickle.Pickler):
    """Replaces the classes of a user's files, and their values, because the screen has not loaded those files.

    A picture needs only the name of a message's class, and only the order of the values that name its columns.
    """

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, type) and value.__module__.startswith(USERS_MODULE):
            return _class_named, (value.__name__,)
        if not type(value).__module__.startswith(USERS_MODULE):
            return NotImplemented
        if dataclasses.is_dataclass(value):
            return tuple, ([getattr(value, field.name) for field in dataclasses.fields(value)],)
        return (tuple, (list(value),)) if isinstance(value, tuple) else (str, (str(value),))


def _class_named(name: str) -> type:
    return type(name, (), {})


def _pickled(film: Film) -> bytes:
    data = io.BytesIO()
    _Pickler(data).dump(film)
    return data.getvalue()
