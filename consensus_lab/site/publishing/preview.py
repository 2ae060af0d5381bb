"""The site as a local server sees it: each page is made when somebody asks for it, and the rest in the background.

This process only coordinates. Workers make everything, and are replaced when a file that they may have loaded changes.
"""

import threading
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import AbstractContextManager, suppress
from pathlib import Path

from consensus_lab.language.catalogue import ENGLISH
from consensus_lab.site.cache.backlog import Backlog, Progress
from consensus_lab.site.cache.inputs import Inputs, read_inputs
from consensus_lab.site.cache.jobs import Jobs
from consensus_lab.site.cache.store import CacheKey
from consensus_lab.site.cache.workers import Worker, WorkerClosed
from consensus_lab.site.publishing import on_demand
from consensus_lab.site.publishing.complete import complete_site
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.publishing.fetched import Fetched, editor_files, font_files, python_files
from consensus_lab.site.publishing.on_demand import Draft
from consensus_lab.site.sources import BuildFailed

HEAD_START = 4.0
"""Seconds for which the first page after a start or an edit has the machine to itself."""


class Crew:
    """The workers for one state of the code, and what they have made. An edit to a page's text does not replace it."""

    def __init__(self, contents: Contents, inputs: Inputs, progress: Progress) -> None:
        self.inputs = inputs
        self.front = Worker()  # makes what a browser is waiting for
        self.backlog = Backlog(contents, inputs, progress, in_background=True)
        self.jobs = Jobs()
        self.drafts: dict[tuple[str, str], tuple[Draft, frozenset[CacheKey]]] = {}
        """The pages that have been made, by path and version. Each comes with the parts that were done by then."""

    def close(self) -> None:
        """End all workers. Whoever is waiting for one of them gets WorkerClosed."""
        self.front.close()
        self.backlog.close()
        self.jobs.close()


class Preview(AbstractContextManager["Preview"]):
    """Makes the files of the site on demand, always from the sources as they are now. Any thread may call it.

    The methods raise BuildFailed for a mistake in the sources. `say` is told about those, and about failed downloads.
    """

    def __init__(
        self, contents: Contents, say: Callable[[str], object], progress: Progress, language: str = ENGLISH
    ) -> None:
        self.contents = contents
        self._say = say
        self._progress = progress
        self._language = language  # the reader's. Figures in another language are made only when a page needs them.
        self._said: set[tuple[str, str]] = set()
        self._lasting_jobs = Jobs()  # those that no edit can outdate
        self._lock = threading.Lock()  # guards the next two
        self._is_closed = False
        self._crew = self._new_crew(read_inputs(contents))
        self._fetch(self._crew, font_files)

    def __exit__(self, *exception: object) -> None:
        with self._lock:
            self._is_closed = True
            self._crew.close()
            self._lasting_jobs.close()

    def version(self) -> str:
        """Return a name for the present state of the sources."""
        return self._with_crew(lambda crew, inputs: inputs.version)

    def page(self, language: str, name: str) -> tuple[str, str] | None:
        """Return the HTML of a page and the version that it shows, or None if there is no such page."""

        def make(crew: Crew, inputs: Inputs) -> tuple[str, str] | None:
            done = crew.backlog.done()
            key = (f"{language}/{name}", inputs.version)
            if key in crew.drafts:
                earlier, done_earlier = crew.drafts[key]
                if (done - done_earlier).isdisjoint(earlier.awaited):
                    return earlier.html, inputs.version
            try:
                draft = crew.front.call(on_demand.draft_of, self.contents, inputs, language, name, done)
            except BuildFailed as error:
                self._say_once(str(error), inputs.version)
                raise
            if draft is None:
                return None
            for sentence in draft.mistakes:
                self._say_once(sentence, inputs.version)
            crew.drafts[key] = (draft, done)
            crew.backlog.add(draft.wanted, urgent=True)
            return draft.html, inputs.version

        return self._with_crew(make)

    def not_found(self, language: str, root: str) -> str:
        """Return the page for an address that leads nowhere. `root` is the path of this language's folder."""

        def make(crew: Crew, inputs: Inputs) -> str:
            return crew.front.call(on_demand.not_found, self.contents, language, root)

        return self._with_crew(make)

    def file(self, language: str, path: str) -> str | bytes | None:
        """Return a file of a figure, a lecture or a lesson, or None if there is no such file."""

        def make(crew: Crew, inputs: Inputs) -> str | bytes | None:
            return crew.front.call(on_demand.file_of, self.contents, inputs, language, path)

        return self._with_crew(make)

    def search_index(self, language: str) -> str:
        """Return the search index of a language. Unless it is in the cache, this takes several seconds."""

        def make(crew: Crew, inputs: Inputs) -> str:
            def work(worker: Worker) -> str:
                return worker.call(on_demand.search_index, self.contents, inputs, language)

            # An index that is made while figures are missing lacks their titles, so it is made once more afterwards.
            name = ("search", language, inputs.version, crew.backlog.is_empty())
            return crew.jobs.start(name, work).result()

        return self._with_crew(make)

    def fetched(self, what: Callable[[Contents], Fetched], seconds: float) -> dict[str, bytes] | None:
        """Return Python, the editor or the fonts, or None if they have not arrived within this many seconds."""
        with suppress(TimeoutError):
            return self._with_crew(lambda crew, inputs: self._fetch(crew, what).result(seconds).files)
        return None

    def complete_site(self) -> Path:
        """Return a folder with a complete build, from which a browser can make its offline copy."""

        def make(crew: Crew, inputs: Inputs) -> Path:
            def work(worker: Worker) -> Path:
                crew.backlog.wait()
                return worker.call(complete_site, self.contents, inputs.version)

            return crew.jobs.start(("complete", inputs.version), work).result()

        return self._with_crew(make)

    def _say_once(self, sentence: str, version: str = "") -> None:
        """Say something only once, or once for each version of the sources."""
        if (sentence, version) not in self._said:
            self._said.add((sentence, version))
            self._say(sentence)

    # -- following the sources -----------------------------------------------------------------------------------------

    def _with_crew[Result](self, action: Callable[[Crew, Inputs], Result]) -> Result:
        """Do something with workers that fit the present sources. Begin again if an edit replaces them meanwhile."""
        while True:
            with self._lock:
                if self._is_closed:
                    raise BuildFailed("the server has been stopped")
                inputs = read_inputs(self.contents)
                if inputs.stamp != self._crew.inputs.stamp:
                    self._crew.close()
                    self._crew = self._new_crew(inputs)
                elif inputs.version != self._crew.inputs.version:  # Only the text of some pages has changed.
                    self._crew.inputs = inputs
                    self._crew.drafts.clear()
                crew = self._crew
            with suppress(WorkerClosed):
                return action(crew, inputs)

    def _new_crew(self, inputs: Inputs) -> Crew:
        crew = Crew(self.contents, inputs, self._progress)
        crew.jobs.start("warm up", lambda _: crew.front.call(on_demand.warm_up, self.contents, self._language))
        crew.jobs.start("the rest", lambda worker: self._make_the_rest(crew, worker), in_background=True)
        return crew

    def _fetch(self, crew: Crew, what: Callable[[Contents], Fetched]) -> Future[Fetched]:
        def work(worker: Worker) -> Fetched:
            fetched = worker.call(what, self.contents)
            if fetched.note:
                self._say_once(f"Note: {fetched.note}")
            return fetched

        jobs = self._lasting_jobs if what is font_files else crew.jobs
        return jobs.start(what, work)

    def _make_the_rest(self, crew: Crew, worker: Worker) -> None:
        """Fetch Python and the editor, and fill the cache with the figures and the index of the reader's language."""
        crew.jobs.closed.wait(HEAD_START)
        self._fetch(crew, python_files)
        self._fetch(crew, editor_files)
        crew.backlog.add(worker.call(on_demand.missing_parts, self.contents, crew.inputs, self._language))
        crew.backlog.wait()
        worker.call(on_demand.search_index, self.contents, crew.inputs, self._language)
