"""What the workers of the local server do when a browser asks for a page, a file of a figure, or the search index."""

import logging
import tempfile
import time
from collections.abc import Callable, Collection, Sequence
from functools import lru_cache
from html import escape
from pathlib import Path
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.site.cache.backlog import store_if_current, switch_to
from consensus_lab.site.cache.inputs import Inputs, read_inputs
from consensus_lab.site.cache.parts import Parts, make
from consensus_lab.site.cache.store import CacheKey, Made, Product
from consensus_lab.site.cache.workers import explanation_of
from consensus_lab.site.edition import Edition
from consensus_lab.site.figures import anchor
from consensus_lab.site.pages import story_in
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.publishing.renderer import Renderer, renderer_for, warnings_of_mkdocs
from consensus_lab.site.search import without_escapes

SEARCH_INDEX = "search/search_index.json"
MAY_FOLLOW_LATER = ("trace", "step", "widget", "states", "transitions", "costs", "contrast", "scenarios")
"""The slow kinds of markers whose HTML also works if it is inserted into a page that has already been loaded."""
PATIENCE = 0.5
"""For this many seconds, a page waits for figures other than its first one."""


@lru_cache(maxsize=2)
def _edition(contents: Contents, language: str, _version: str) -> Edition:
    """Return an edition, which remembers the pages that it has read. `_version` makes the cache miss after an edit."""
    return Edition(contents)


def warm_up(contents: Contents, language: str) -> None:
    """Load what every page needs, while the browser is still starting."""
    switch_to(language)
    renderer_for(contents, language)


# -- a page ------------------------------------------------------------------------------------------------------------


class Draft(NamedTuple):
    """A page for the browser, in which some figures may still be missing."""

    html: str
    awaited: tuple[CacheKey, ...]  # the figures that it lacks
    wanted: tuple[CacheKey, ...]  # those figures, and the files that the browser may soon ask for
    mistakes: list[str]  # what an author should know, such as a failing story or a broken link


def draft_of(contents: Contents, inputs: Inputs, language: str, page: str, tried: Collection[CacheKey]) -> Draft | None:
    """Return a page, or None if there is no such page. Raises BadInput.

    The page waits only briefly for slow figures, and has a placeholder for each of the others. `tried` are the parts
    that the background has finished with. If one of them is still missing, the page makes it, to show what is wrong.
    """
    switch_to(language)
    warnings = warnings_of_mkdocs()
    edition = _edition(contents, language, inputs.version)
    if page not in edition.pages:
        return None
    parts = Parts(inputs)
    all_parts = edition.parts_of(page)
    figures = [part for part in all_parts if _may_follow_later(part)]
    made_now: dict[CacheKey, Made] = {}

    def get(part: CacheKey) -> Made:
        made = made_now.get(part) or parts.cached(part)
        if made is None:
            made = made_now[part] = make(part)
        return made

    def figure_or_explanation(part: CacheKey) -> Made:
        try:
            return get(part)
        except Exception as error:  # An author's unfinished story must not take the rest of the page away.
            sentence = f"{part.kind}: {' '.join(part.arguments)}: {explanation_of(error)}"
            warnings.add(f"{page}.md: {sentence}")
            return _notice("figure-failed", sentence)

    ready = _figures_in_time(figures, parts, tried, figure_or_explanation)

    def text_of(part: CacheKey) -> Made:
        if part not in figures:
            return get(part)
        made = ready.get(part) or _placeholder(part)
        # `preview.js` finds a figure by these comments, to put it in the place of its placeholder.
        return Made(f"<!--figure-->\n\n{made.text}\n\n<!--/figure-->")

    html = renderer_for(contents, language).html_of(page, edition.markdown(page, text_of))
    store_if_current(contents, parts, {part: made for part, made in made_now.items() if parts.is_missing(part)})
    awaited = tuple(part for part in figures if part not in ready)
    files = tuple(part for part in all_parts if part.product is not Product.TEXT and parts.is_missing(part))
    return Draft(html, awaited, wanted=(*awaited, *files), mistakes=warnings.take())


def _may_follow_later(part: CacheKey) -> bool:
    return part.product is Product.TEXT and part.kind in MAY_FOLLOW_LATER


def _figures_in_time(
    figures: Sequence[CacheKey], parts: Parts, tried: Collection[CacheKey], get: Callable[[CacheKey], Made]
) -> dict[CacheKey, Made]:
    """Return the cached figures, those that a page must not lack, and as many others as its patience allows."""
    missing = [part for part in figures if parts.is_missing(part)]
    # A reader needs the page's first figure. After an edit to a story, that story is the first one that is missing.
    first_missing_story = [part for part in missing if part.kind == "trace"][:1]
    needed = {*figures[:1], *first_missing_story, *tried}
    ready = {part: get(part) for part in figures if part in needed or part not in missing}
    deadline = time.monotonic() + PATIENCE
    for part in missing:
        # Only stories are all so quick that waiting for one more cannot hold the page up for long.
        if part not in ready and part.kind == "trace" and time.monotonic() < deadline:
            ready[part] = get(part)
    return ready


def _placeholder(part: CacheKey) -> Made:
    """Stand in for a figure. That of a story has the figure's id, so a link to the figure leads there at once."""
    story = story_in(part.kind, part.arguments)
    html_id = anchor(story, part.on_page) if story else ""
    return _notice("figure-awaited", tr("This figure is being drawn …"), html_id)


def _notice(html_class: str, sentence: str, html_id: str = "") -> Made:
    id_attribute = f' id="{escape(html_id)}"' if html_id else ""
    return Made(f'<div class="{html_class}"{id_attribute} data-search-exclude>{escape(sentence)}</div>')


def not_found(contents: Contents, language: str, root: str) -> str:
    """Return the page for an address that leads nowhere."""
    switch_to(language)
    return renderer_for(contents, language).not_found(root)


# -- other files -------------------------------------------------------------------------------------------------------


def file_of(contents: Contents, inputs: Inputs, language: str, path: str) -> str | bytes | None:
    """Return a file that the build would write beside the pages, or None if there is no such file. Raises BadInput."""
    switch_to(language)
    edition = _edition(contents, language, inputs.version)
    linked_file = edition.linked_file(path)
    if linked_file is not None:
        return linked_file
    parts = Parts(inputs)
    # The translations for figures that have not arrived yet are left out. The page fetches them with those figures.
    generated = edition.generated_files(lambda part: parts.cached(part) or Made())
    if path in generated:
        return generated[path]()
    for part in edition.parts_that_may_have(path):
        made = parts.get(part)
        if parts.is_missing(part):
            store_if_current(contents, parts, {part: made})
        if path in made.files:
            return made.files[path]
    return None


def missing_parts(contents: Contents, inputs: Inputs, language: str) -> list[CacheKey]:
    """Return all parts in one language that the cache lacks."""
    switch_to(language)
    return list(filter(Parts(inputs).is_missing, Edition(contents).parts))


def search_index(contents: Contents, inputs: Inputs, language: str) -> str:
    """Return the search index of a language. It lacks the titles of the figures that are not in the cache yet.

    Call this only once in a process, because the theme's search plugin keeps its state in the module.
    """
    parts = Parts(inputs)
    index_part = CacheKey(language, Product.SEARCH)
    if cached := parts.cached(index_part):
        return cached.text
    logging.disable(logging.WARNING)  # jieba reports how it loads, and each page's warnings come when it is opened.
    switch_to(language)
    edition = Edition(contents)
    left_out = {part for part in edition.parts if _may_follow_later(part) and parts.is_missing(part)}
    with tempfile.TemporaryDirectory(prefix="consensus-lab-site-") as temporary:
        site_dir = Path(temporary, "built")
        renderer = Renderer(edition, edition.settings(Path(temporary)), site_dir)
        for page in sorted(edition.pages, key=lambda name: (name != "index", f"{name}.md")):  # as mkdocs sorts them
            if not page.startswith("lecture-"):  # Lectures are not searched, and are slow to make.
                markdown = edition.markdown(page, lambda part: Made() if part in left_out else parts.get(part))
                renderer.html_of(page, markdown, for_search=True)
        renderer.config.plugins.on_post_build(config=renderer.config)
        index = without_escapes((site_dir / SEARCH_INDEX).read_text(encoding="utf-8"))
    if not left_out and read_inputs(contents) == inputs:  # Unlike a figure, the index depends on the pages, too.
        store_if_current(contents, parts, {index_part: Made(index)})
    return index
