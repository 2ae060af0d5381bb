"""Remembers where a lecture was left, in the user's settings, so that its first slide can offer to continue there."""

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.tui.board.lecture import Place, Talk

SETTING = "lectures"
VERSION = 1


def recall_place(preferences: Preferences, talk: Talk) -> Place | None:
    """Where this lecture was left, if anywhere. Its file may have been edited or translated since."""
    match _bookmarks(preferences).get(talk.key):
        case {"version": 1, "slide": int(number), "outline": str(outline), "clicks": int(clicks)}:
            same_slides = [place for place, part in enumerate(talk.lecture.parts) if part.outline == outline]
            place = min(same_slides, key=lambda place: abs(place + 1 - number), default=number - 1)
            if 0 < place < len(talk.runs):
                return Place(place, max(clicks, 0) if same_slides else 0)
    return None


def remember_place(preferences: Preferences, talk: Talk) -> None:
    """A lecture that has come to its end leaves no bookmark. A look at its first slide keeps the old one."""
    place = talk.left_at if talk.place == 0 else talk.present_place
    is_at_end = talk.place == len(talk.runs) - 1 and talk.present_place.clicks >= talk.last_click
    bookmark = None
    if place is not None and not is_at_end:
        outline = talk.lecture.parts[place.slide].outline
        bookmark = {"version": VERSION, "slide": place.slide + 1, "outline": outline, "clicks": place.clicks}
    bookmarks = _bookmarks(preferences)
    if bookmarks.get(talk.key) != bookmark:
        preferences.remember(SETTING, bookmarks | {talk.key: bookmark})


def _bookmarks(preferences: Preferences) -> dict[str, object]:
    stored = preferences.get(SETTING)
    return stored if isinstance(stored, dict) else {}
