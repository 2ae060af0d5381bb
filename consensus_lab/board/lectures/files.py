"""Keeps track of the files that a lecture is made of, so that it can be loaded again when one of them is saved."""

from pathlib import Path

from consensus_lab.board.lectures.reading import Lecture, lecture_path, load_lecture
from consensus_lab.board.lectures.runs import played
from consensus_lab.scenarios.saved_files import Stamp, stamp_of
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.user_code.user_modules import split_reference


class LectureFiles:
    """A lecture's own file, and the stories and turns that it names by their paths."""

    def __init__(self) -> None:
        # Each stamp is taken before its file is read, so that a save during the loading is not missed.
        self.stamps: dict[Path, Stamp] = {}
        self._played: dict[str, tuple[Stamp, Performance]] = {}

    def load(self, name: str) -> Lecture:
        """Like `load_lecture`. Raises BadInput, and then the files count as read, too."""
        self.stamps = {path: stamp_of(path) for path in (*self.stamps, lecture_path(name))}
        lecture = load_lecture(name)
        for slide in lecture.parts:
            for named in (*slide.subject[:1], *(stretch.name for stretch in slide.stretches)):
                # Most of these name no file. But one may appear, if the teacher writes the slide before its story.
                path = lecture.path.parent / split_reference(named)[0]
                self.stamps[path] = stamp_of(path)
        return lecture

    def play(self, source: str) -> Performance:
        """Like `played`, but a story is played again only if its file has been saved. Raises BadInput."""
        stamp = self.stamps.get(Path(split_reference(source)[0]))
        if source not in self._played or self._played[source][0] != stamp:
            self._played[source] = (stamp, played(source))
        return self._played[source][1]
