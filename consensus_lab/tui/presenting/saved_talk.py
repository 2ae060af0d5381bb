"""Loads a lecture again when one of its files is saved, and puts the new version in the place of the old one."""

from difflib import SequenceMatcher

from consensus_lab.board.lectures.reading import Lecture, line_of_mistake
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.saved_files import SaveDetector
from consensus_lab.tui.board.lecture import Place, SlideScreen, Talk
from consensus_lab.tui.board.screen import BoardScreen


class TalkReloader:
    def __init__(self, talk: Talk) -> None:
        self.talk = talk
        self._detector = SaveDetector()
        self._error = ""
        self._waiting: Talk | None = None  # a version that is loaded, but must not be shown yet

    @property
    def alert(self) -> str:
        """What the speaker should know about the file. It may quote a note, so it is not for the projector."""
        if self._waiting is not None:
            return tr("The saved version appears when you return to the lecture.")
        return self._error

    def look(self) -> None:
        """Call this a few times a second."""
        if self._detector.has_new_save(self.talk.files.stamps):
            self._load()
        if self._waiting is not None and self._can_replace():
            _replace(self.talk, self._waiting)
            self._waiting = None
            self.talk.app.show()

    def _load(self) -> None:
        talk = self.talk
        try:
            self._waiting = Talk(talk.name, talk.files)
        except BadInput as error:
            line = line_of_mistake(error)
            talk.mistake = tr("mistake in line {line}", line=line) if line else tr("mistake in the file")
            self._error = tr("The last good version stays. {error}", error=error)
            self._waiting = None
        else:
            talk.mistake = ""
            self._error = ""
        talk.app.show()

    def _can_replace(self) -> bool:
        """A branch keeps its old story until it is left, and a menu, a dialog or a blank screen is not disturbed."""
        app = self.talk.app
        if isinstance(app.screen, SlideScreen):
            return True
        return isinstance(app.screen, BoardScreen) and app.screen.menu is None and not self.talk.on_detour


def _replace(talk: Talk, newer: Talk) -> None:
    """Show the newer version at the same place. What has not changed keeps its branches and its votes."""
    new_places = matching_places(talk.lecture, newer.lecture)
    for old, new in enumerate(new_places):
        if _has_same_runs(talk, old, newer, new):
            newer.sessions[new] = talk.sessions[old]
        if old in talk.votes and talk.votes[old].poll == newer.lecture.parts[new].poll:
            newer.votes[new] = talk.votes[old]

    old_runs = talk.runs[talk.place]
    new = new_places[talk.place]
    new_runs = newer.runs[new]
    clicks = talk.present_place.clicks
    if talk.lecture.parts[talk.place].kind != newer.lecture.parts[new].kind:
        clicks = 0
    elif old_runs:  # The slide may begin at another round now, and the same round should stay in sight.
        is_same_story = old_runs[0].source == new_runs[0].source
        clicks = clicks + old_runs[0].rounds[0] - new_runs[0].rounds[0] if is_same_story else 0
    asking = None if talk.shows_own_screen else talk.app.rounds.asking

    talk.first_place = new_places[talk.first_place]
    if talk.left_at is not None:
        talk.left_at = talk.left_at._replace(slide=new_places[talk.left_at.slide])
    talk.take_slides_of(newer)
    talk.go_to(Place(new, clicks))
    if asking is not None and not talk.shows_own_screen:
        talk.app.rounds.ask_again(asking[1])


def _has_same_runs(talk: Talk, old: int, newer: Talk, new: int) -> bool:
    old_part = talk.lecture.parts[old]
    new_part = newer.lecture.parts[new]
    if old_part.kind != new_part.kind or talk.lecture.release != newer.lecture.release:
        return False
    if old_part.kind == "free":
        return old_part.stretches == new_part.stretches
    pairs = zip(talk.runs[old], newer.runs[new], strict=True)
    return all(old_run.performance is new_run.performance for old_run, new_run in pairs)


def matching_places(old: Lecture, new: Lecture) -> list[int]:
    """For each slide of the old version, the index of the same slide in the new one, or of what has taken its place."""
    old_outlines = [part.outline for part in old.parts[1:]]
    new_outlines = [part.outline for part in new.parts[1:]]
    places = [0]  # The title card is always the first.
    for _, old_start, old_end, new_start, new_end in SequenceMatcher(None, old_outlines, new_outlines).get_opcodes():
        for index in range(old_start, old_end):
            outline = old_outlines[index]
            at_same_offset = min(new_start + index - old_start, max(new_end - 1, new_start))
            edited = new_outlines[new_start:new_end]
            if outline in new_outlines[at_same_offset : at_same_offset + 1]:
                found = at_same_offset
            elif new_outlines.count(outline) == old_outlines.count(outline) == 1:  # The slide has moved.
                found = new_outlines.index(outline)
            elif len(edited) > old_end - old_start:  # It was edited, and others were added beside it.
                found = new_start + _most_similar(outline, edited)
            else:
                found = at_same_offset
            places.append(min(found + 1, len(new.parts) - 1))
    return places


def _most_similar(text: str, candidates: list[str]) -> int:
    similarities = [SequenceMatcher(None, text, candidate).ratio() for candidate in candidates]
    return similarities.index(max(similarities))
