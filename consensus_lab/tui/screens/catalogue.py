"""The dialog that lists and searches all stories, and all free boards (protocols to play with, without a script)."""

from collections.abc import Mapping
from itertools import groupby

from consensus_lab.language.sentences import tr, translated
from consensus_lab.language.typed_commands import runnable
from consensus_lab.plugins.chapters import key_stories, listed_stories, search
from consensus_lab.scenarios.free.boards import free_boards
from consensus_lab.tui.screens.chapter_terms import chapter_title, term_in
from consensus_lab.tui.screens.dialog import Entries, SearchDialog
from consensus_lab.tui.titles import about, title_of


class Catalogue(SearchDialog):
    """A list of all stories and free boards. It answers with the name of one."""

    def __init__(
        self, current: str, lessons: Mapping[str, str] | None = None, steps: Mapping[str, str] | None = None
    ) -> None:
        """`lessons` has the labels of the path's rows by their names, and `steps` the titles of steps."""
        self._lessons = lessons or {}
        self._steps = steps or {}
        entries: list[tuple[str, str | None]] = []  # each has a label, and a story's name or None for a heading
        starred = key_stories()
        for protocol, names in groupby(listed_stories(), _protocol_of):
            entries.append((protocol, None))
            for name in names:
                star = "★" if name in starred else " "
                entries.append((f"{star} {title_of(name)}", name))
        entries.append((tr("Free boards"), None))
        for name in free_boards():
            label = tr("Free board: {title}", title=title_of(name))
            entries.append((f"  {label}", name))
        if self._lessons:
            entries.append((tr("Lessons"), None))
            entries += [(f"  {title}", name) for name, title in self._lessons.items()]
        super().__init__(tr("stories"), entries, current)

    def on_mount(self) -> None:
        """Scroll the open story to the top, so that those which follow it are in sight."""
        self.call_after_refresh(self.options.scroll_to_highlight, top=True)

    def matches(self, typed: str) -> Entries:
        """What can be opened, below the name of the chapter that explains a term among the typed words.

        If nothing has all the words, we look for that term alone, and then for the protocol of its chapter.
        """
        if not typed.strip():
            return self.entries
        found = self._entries_with(typed)
        term = term_in(typed)
        if term is None:
            return found
        found = found or self._entries_with(term.text)
        if not found and term.page in free_boards():
            found = self._entries_with(term.page)
        chapter = tr("Chapter on the site: {title} (consensus-lab site)", title=chapter_title(term.page))
        return [(runnable(chapter), None), *found]

    def _entries_with(self, typed: str) -> Entries:
        """Search the titles, both translated and in English. Search the summaries only if no title matches."""
        lessons = {name: tr("Lesson: {title}", title=title) for name, title in self._lessons.items()}
        found_lessons = [(f"  {self._lessons[name]}", name) for name in search(typed, lessons)]
        # An entry without a name is a heading.
        labels = {name: str(label) for label, name in self.entries if name and name not in lessons}
        with_titles = {name: f"{label} {_english_title(name)}" for name, label in labels.items()}
        names = search(typed, with_titles)
        if not names and not found_lessons:
            with_summaries = {name: f"{label} {_translated_summary(name)}" for name, label in labels.items()}
            names = search(typed, with_summaries)
        # The best matches come first, and there are no headings. So each entry names its protocol.
        found_stories = [(f"{labels[name]} ({_protocol_of(name)})", name) for name in names]
        found_steps = self._steps_with(typed)
        if found_steps:
            return [*found_lessons, *found_steps, *found_stories]
        return [*found_stories[:1], *found_lessons, *found_stories[1:]]  # Many stories must not bury a lesson.

    def _steps_with(self, typed: str) -> Entries:
        wanted = typed.strip().casefold()
        found = [name for name, title in self._steps.items() if wanted in title.casefold()]
        return [("  " + tr("Step: {title}", title=self._steps[name]), name) for name in found]


def _protocol_of(name: str) -> str:
    protocol, _, _ = name.partition("/")
    return protocol


def _english_title(name: str) -> str:
    title, _ = about(name)
    return title


def _translated_summary(name: str) -> str:
    _, summary = about(name)
    return translated(summary)
