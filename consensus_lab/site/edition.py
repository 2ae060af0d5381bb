"""The site in one language: its pages with their markers expanded, their files, and the configuration for mkdocs.

This is the only code that expands pages. A complete build, the plugin for mkdocs and the local server all use it.

`site/zh/` holds the translated pages. A page without a translation appears in English, and says so.
"""

import json
import re
import shutil
from collections.abc import Callable, Iterable
from functools import cached_property, partial
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from consensus_lab.installation import install_command
from consensus_lab.language.catalogue import ENGLISH, translations
from consensus_lab.language.sentences import language, tr
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.reading_once import reading_once
from consensus_lab.site import handouts, linked_files
from consensus_lab.site.bundles import bundles_of, joined
from consensus_lab.site.cache.store import CacheKey, Made, Product
from consensus_lab.site.figures import FOLDER, STYLE, file_stem, legend_script, style_sheet
from consensus_lab.site.home import course_outline, pages_of_lessons_in_steps, path_neighbors, with_own_lessons
from consensus_lab.site.lectures import (
    page_of,
    published_lectures,
    slides_file_of,
    stories_of_lecture,
    with_lectures,
)
from consensus_lab.site.menu import with_menu
from consensus_lab.site.page_frame import forwarding_links, framed
from consensus_lab.site.pages import expand, lesson_data, may_have_file, parts_of, story_files, title_of, with_published
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.publishing.repository import with_address
from consensus_lab.site.search import search_settings, with_search_boost, with_search_terms
from consensus_lab.site.sources import BuildFailed, described, metadata_of, read_page, read_yaml, with_entry

CHINESE = "zh"
ENGLISH_ONLY = "This page is not translated yet. Here is the English one."
TERMS = "consensus_lab.site.terms"
"""Our extension of Markdown. If mkdocs.yml named it, mkdocs would fail on it before it can say what to install."""
COPIED_FOLDERS = ("assets", "histories")
"""The folders beside the English pages that the pages of every language link to."""
WORDS = "words.js"
LAYOUT_OF_MARKER = {"tour": "home", "playground": "playground", "step": "steps"}
"""The markers that change the layout of their whole page. `site/theme/main.html` turns the layout into a class."""

Get = Callable[[CacheKey], Made]
"""Provides a part of the site, usually from the cache."""


def folder_name(code: str) -> str:
    """Return the name of the folder in `site/` that has the pages of a language."""
    return "pages" if code == ENGLISH else code


def languages_of(sources: Path) -> list[str]:
    """Return the languages that have pages in these sources, English first."""
    return [code for code in (ENGLISH, CHINESE) if (sources / folder_name(code)).is_dir()]


def what_search_lacks(code: str) -> str | None:
    """Return a sentence if the search in this language needs a library that is not installed."""
    if code != CHINESE or find_spec("jieba"):
        return None
    return f"the Chinese search cannot find a word inside a sentence until you install jieba: {install_command('site')}"


def with_layout(text: str) -> str:
    """Add a page's layout to its front matter, if one of its markers needs a special one."""
    for marker, layout in LAYOUT_OF_MARKER.items():
        if re.search(rf"^<!--\s*{marker}:", text, re.MULTILINE):
            return with_entry(text, "layout", layout)
    return text


class Edition:
    """The site in the current language, which must stay the same while this object is used.

    A page is named like its file, without .md. Each page is read only once, so make a new object to see an edit.
    Raises BuildFailed if the contents name pages that cannot exist.
    """

    @reading_once()
    def __init__(self, contents: Contents) -> None:
        self.contents = contents
        self.language = language()
        self.folder = contents.sources / folder_name(self.language)
        self.own_lessons = handouts.own_lessons(contents.lessons)
        self._lessons = handouts.lessons_by_page(self.own_lessons)
        self._files: dict[str, Path] = {}
        for folder in (contents.sources / "pages", self.folder):  # A translation replaces the English page.
            self._files |= {file.stem: file for file in sorted(folder.glob("[!.]*.md"))}
        self._lectures: dict[str, str] = {}
        for name in (*published_lectures(), *contents.lectures):
            if page_of(name) in self.pages:
                raise BuildFailed(f"two lectures would have the page {page_of(name)}.md: rename {name}")
            self._lectures[page_of(name)] = name
        self._sources: dict[str, str] = {}
        for page in contents.only:
            if page not in self.pages:
                raise BuildFailed(f"there is no page {page}; a page is named like its file, without .md")

    @property
    def pages(self) -> list[str]:
        """The names of all pages: first those that have a file, then those of the lessons and of the lectures."""
        return [*self._files, *self._lessons, *self._lectures]

    # -- one page ------------------------------------------------------------------------------------------------------

    def markdown(self, page: str, get: Get) -> str:
        """Return a page as mkdocs gets it, with its frame and with its markers expanded. Raises BuildFailed."""
        if self._is_left_out(page):
            return f"---\ndescription: {page}\n---\n\n# {page}\n"
        if page in self._lectures:
            return get(self._lecture_part(page)).text

        source = self._source(page)
        path = f"{folder_name(self.language)}/{page}.md"
        try:
            metadata_of(source)
        except BuildFailed as error:
            raise BuildFailed(f"{path}: {error}") from None
        # Add a description and the path of the source to the front matter. `framed` then adds the box of goals at the
        # top, and the summary and the exercises at the end.
        with_front_matter = with_entry(with_layout(described(source)), "source", f"site/{path}")
        with_frame = framed(with_front_matter, path, self._titles)
        text = expand(with_frame, path, lambda part: get(self._with_published(part)), source)
        text += path_neighbors(self._source("index"), page, self._titles, self._skipped_by_paths)
        text += self._moved_sections(page) + self._outline
        if page != "glossary":
            text += f"\n\n{self._definitions}"
        text = with_search_boost(text, page)
        return with_search_terms(text, page, self.language, self.contents.sources)

    @reading_once()
    def parts_of(self, page: str) -> list[CacheKey]:
        """Return the slow parts of a page, and the files that it loads, in the order in which a reader meets them."""
        if self._is_left_out(page):
            return []
        if page in self._lectures:
            return [*map(story_files, stories_of_lecture(self._lectures[page])), self._lecture_part(page)]
        parts_of_markers = map(self._with_published, parts_of(self._source(page)))
        return list(dict.fromkeys([*parts_of_markers, *self._lesson_parts(page)]))

    def _with_published(self, part: CacheKey) -> CacheKey:
        return with_published(part, self.contents.published)

    def _moved_sections(self, page: str) -> str:
        """Return the links for a page's old anchors. The English page lists them for all languages."""
        if page in self._lessons:
            return forwarding_links(handouts.moved_anchors(self._lessons[page]))
        english_file = self.contents.sources / "pages" / f"{page}.md"
        if not english_file.is_file():
            return ""
        return forwarding_links(metadata_of(read_page(english_file)).get("moved", {}))

    def _is_left_out(self, page: str) -> bool:
        return bool(self.contents.only) and page not in self.contents.only

    def _lecture_part(self, page: str) -> CacheKey:
        return CacheKey(self.language, Product.LECTURE, (self._lectures[page],))

    def _lesson_parts(self, page: str) -> list[CacheKey]:
        """Return the part with the data for "Do it here", if this is the page of a lesson that has that button."""
        lesson = self._lessons.get(page)
        if lesson is None or handouts.needs_servers(lesson):
            return []
        return [self._with_published(lesson_data(lesson))]

    def _source(self, page: str) -> str:
        """Return a page that still has its markers."""
        if page not in self._sources:
            lesson = self._lessons.get(page)
            self._sources[page] = handouts.page(lesson) if lesson else self._text_of_file(self._files[page])
        return self._sources[page]

    def _text_of_file(self, file: Path) -> str:
        text = with_address(read_page(file), self.contents.addresses.repository)
        if file.stem == "index":
            text = with_own_lessons(text, self.own_lessons)
        if file.parent != self.folder:  # The page has no translation, which a note below its title explains.
            note = f'\n!!! note "{tr(ENGLISH_ONLY)}"\n'
            text = re.sub(r"^# .*\n", lambda title: title[0] + note, text, count=1, flags=re.MULTILINE)
            text = with_entry(text, "source", f"site/pages/{file.name}")
        return text

    @cached_property
    def _outline(self) -> str:
        return course_outline()

    @cached_property
    def _skipped_by_paths(self) -> set[str]:
        return pages_of_lessons_in_steps()

    @cached_property
    @reading_once()
    def _titles(self) -> dict[str, str]:
        """The words by which other pages link to each page."""
        titles = {page: title_of(self._source(page)) for page in self._files}
        titles |= {page: lesson.title for page, lesson in self._lessons.items()}
        return titles | handouts.handout_titles()

    @cached_property
    def _definitions(self) -> str:
        """The glossary's definitions, lines like "*[ballot]: ...", which are appended to each page."""
        # Blank lines between them save time, because after each definition Markdown searches the whole rest of its
        # paragraph again.
        return read_page(self.folder / "glossary.txt").replace("\n*[", "\n\n*[")

    # -- all pages -----------------------------------------------------------------------------------------------------

    @cached_property
    @reading_once()
    def parts(self) -> list[CacheKey]:
        """The parts of all pages, each only once."""
        return list(dict.fromkeys(part for page in self.pages for part in self.parts_of(page)))

    def parts_that_may_have(self, path: str) -> list[CacheKey]:
        """Return the parts among whose files this path can be, without making any of them."""
        for page, name in self._lectures.items():
            if path == slides_file_of(name):
                return [self._lecture_part(page)]
        for page, lesson in self._lessons.items():
            if path.startswith(f"{linked_files.FOLDER}/{lesson.name}."):
                return self._lesson_parts(page)
        for story in scenario_files():  # Most files belong to a story, which is found without reading every page.
            if path.startswith(f"{FOLDER}/{file_stem(story)}."):
                return [story_files(story)]
        return [part for part in self.parts if part.product is Product.FILES and may_have_file(part, path)]

    def write(self, folder: Path, get: Get) -> None:
        """Fill a new folder with the pages and all their files, for mkdocs or Zensical. Raises BadInput."""
        shutil.copytree(self.folder, folder, ignore=shutil.ignore_patterns("*.md", ".*"))
        for name in COPIED_FOLDERS:
            shared_folder = self.contents.sources / "pages" / name
            if self.language != ENGLISH and shared_folder.is_dir():
                shutil.copytree(shared_folder, folder / name)

        for page in self.pages:
            _write_files(folder, {f"{page}.md": self.markdown(page, get)}.items())
        for part in self.parts:
            if part.product is not Product.TEXT:
                _write_files(folder, get(part).files.items())
        _write_files(folder, [(path, make()) for path, make in self.generated_files(get).items()])
        for page, lesson in self._lessons.items():
            if not self._is_left_out(page):
                for path, name in linked_files.linked_files(lesson).items():
                    (folder / path).parent.mkdir(parents=True, exist_ok=True)
                    (folder / path).write_bytes(linked_files.contents_of(lesson, name))

    def paths_of_linked_files(self, page: str) -> list[str]:
        """Return the files that a lesson's page links to. Any other page has none."""
        return list(linked_files.linked_files(self._lessons[page])) if page in self._lessons else []

    def linked_file(self, path: str) -> bytes | None:
        """Return the file with this path if a lesson's page links to it, or else None."""
        for lesson in self._lessons.values():
            if path.startswith(f"{linked_files.FOLDER}/{lesson.name}/"):
                name = linked_files.linked_files(lesson).get(path)
                return linked_files.contents_of(lesson, name) if name else None
        return None

    def generated_files(self, get: Get) -> dict[str, Callable[[], str]]:
        """Return a function that makes each of the files that belong to no single page, by the file's path."""
        files: dict[str, Callable[[], str]] = {f"{FOLDER}/legend.js": legend_script}
        if self.language == ENGLISH:
            files[STYLE] = style_sheet
            files |= {path: partial(joined, sources) for path, sources in self._bundles.items()}
        else:
            files[WORDS] = lambda: self._words_script(get)
        return files

    @cached_property
    def _bundles(self) -> dict[str, list[Path]]:
        return bundles_of(self.contents.sources)

    def _words_script(self, get: Get) -> str:
        """Return the script with the translations that the figures need: of their own texts, and of their stories."""
        words = translations(self.language, "player")
        for part in self.parts:
            if part.product is Product.TEXT and part.kind in ("trace", "step"):
                words.update(get(part).words)
        words_json = json.dumps(words, ensure_ascii=False, separators=(",", ":"))
        # The local server's pages load this script again when further figures have arrived, so it only adds words.
        return f"window.ConsensusLab ??= {{}};\nObject.assign(ConsensusLab.words ??= {{}},{words_json});\n"

    # -- the configuration ---------------------------------------------------------------------------------------------

    def settings(self, workspace: Path | None = None) -> dict[str, Any]:
        """Return the configuration for the expanded pages, which needs no plugin of ours.

        The Chinese search needs a dictionary, which is written into `workspace`. Without one, it is not configured.
        """
        text = self.contents.addresses.configure(read_page(self.contents.sources / "mkdocs.yml"))
        text = with_menu(with_lectures(text, self.contents.lectures), self.own_lessons)
        settings: dict[str, Any] = read_yaml(text)
        settings.pop("hooks", None)
        settings["markdown_extensions"].append(TERMS)
        if self.language == ENGLISH:
            return settings
        if workspace is not None and not what_search_lacks(self.language):
            dictionary = workspace / f"{self.language}.words.txt"
            search_plugin = {"search": search_settings(self.language, dictionary, self.contents.sources)}
            settings["plugins"] = [search_plugin if plugin == "search" else plugin for plugin in settings["plugins"]]
        return configured(settings, self.language)


def _write_files(folder: Path, files: Iterable[tuple[str, str]]) -> None:
    for path, text in files:
        (folder / path).parent.mkdir(exist_ok=True)
        (folder / path).write_text(text, encoding="utf-8")


def configured(config: dict[str, Any], code: str) -> dict[str, Any]:
    """Adapt the English site's configuration to the language `code`, whose pages are in a subfolder of that site."""
    config["docs_dir"] = code
    config["site_description"] = tr(config["site_description"])
    # Icons, styles and scripts are shared with the English site, one folder up.
    config["theme"] |= {"language": code, "favicon": f"../{config['theme']['favicon']}"}
    config["extra_css"] = [f"../{file}" for file in config["extra_css"]]
    config["extra_javascript"] = [WORDS, *(f"../{file}" for file in config["extra_javascript"])]
    config["extra"]["scope"] = ".."  # so that all languages share the choice of light or dark
    config["extra"]["polyfills"] = [f"../{file}" for file in config["extra"]["polyfills"]]
    config["extra"]["not_found"] = {name: tr(words) for name, words in config["extra"]["not_found"].items()}
    # These are the links of the menu that switches between the languages.
    for entry in config["extra"]["alternate"]:
        entry["link"] = "" if entry["lang"] == code else f"../{entry['link']}"
    for palette in config["theme"]["palette"]:
        palette["toggle"]["name"] = tr(palette["toggle"]["name"])
    if "site_url" in config:
        config["site_url"] += f"{code}/"
    config["nav"] = [_translated_menu_entry(entry) for entry in config["nav"]]
    return config


def _translated_menu_entry(entry: dict[str, Any]) -> dict[str, Any]:
    """Translate an entry of the menu. Its one item maps a title to a page's file, or to a list of further entries."""
    [(title, content)] = entry.items()
    if isinstance(content, str):
        return {tr(title): content}
    return {tr(title): [_translated_menu_entry(child) for child in content]}
