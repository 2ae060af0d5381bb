"""Turns a single page into HTML. mkdocs' own command takes the same steps, but only for all pages at once."""

import io
import logging
import tempfile
from functools import cache
from pathlib import Path
from typing import Any

from consensus_lab.site.edition import COPIED_FOLDERS, Edition
from consensus_lab.site.publishing.contents import Contents


class Warnings(logging.Handler):
    """Collects mkdocs' warnings for the server. If a worker printed them, they would tear the progress line."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self._sentences: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        self.add(record.getMessage())

    def add(self, sentence: str) -> None:
        self._sentences.append(sentence)

    def take(self) -> list[str]:
        """Return the warnings since the last call."""
        sentences = self._sentences
        self._sentences = []
        return sentences


@cache
def warnings_of_mkdocs() -> Warnings:
    """Return this process's collector of warnings. The first call starts it."""
    warnings = Warnings()
    logging.getLogger("mkdocs").addHandler(warnings)
    return warnings


class Renderer:
    """Holds mkdocs' configuration, menu and templates for one language, which are slow to load."""

    def __init__(self, edition: Edition, settings: dict[str, Any], site_dir: Path) -> None:
        # These imports are delayed, because the server imports this module only to name its functions.
        import yaml
        from mkdocs.config import load_config
        from mkdocs.structure.files import File, get_files
        from mkdocs.structure.nav import get_navigation

        config_file = io.StringIO(yaml.safe_dump(settings))
        config_file.name = str(edition.contents.sources / "mkdocs.yml")  # Its folder has the pages and the theme.
        config = load_config(config_file, site_dir=str(site_dir))
        config.plugins.on_startup(command="build", dirty=False)
        self.config = config.plugins.on_config(config)

        # mkdocs checks each link against the list of files, which lacks those that a build would write or copy.
        self.files = get_files(self.config)
        paths = [f"{page}.md" for page in edition.pages]
        english_pages = edition.contents.sources / "pages"
        for name in COPIED_FOLDERS:
            paths += [f"{name}/{file.name}" for file in (english_pages / name).glob("*")]
        for path in paths:
            if path not in self.files.src_uris:
                self.files.append(File(path, None, str(site_dir), self.config.use_directory_urls))
        self.menu = get_navigation(self.files, self.config)
        self.templates = self.config.theme.get_env()
        self._edition = edition

    def html_of(self, name: str, markdown: str, *, for_search: bool = False) -> str:
        """Return the HTML of a page. With `for_search`, only add the page to the search index, and return ""."""
        from mkdocs.commands.build import get_context
        from mkdocs.structure.files import File

        config = self.config
        for path in self._edition.paths_of_linked_files(name):
            if path not in self.files.src_uris:
                self.files.append(File(path, None, config.site_dir, config.use_directory_urls))
        file = self.files.src_uris[f"{name}.md"]
        page = file.page
        assert page is not None
        file.content_string = markdown
        page.read_source(config)
        page.markdown = config.plugins.on_page_markdown(page.markdown or "", page=page, config=config, files=self.files)
        page.render(config, self.files)
        page.content = config.plugins.on_page_content(page.content or "", page=page, config=config, files=self.files)
        if not for_search:
            page.meta["search"] = {"exclude": True}
        context = get_context(self.menu, self.files, config, page)
        context = config.plugins.on_page_context(context, page=page, config=config, nav=self.menu)
        if for_search:
            return ""
        page.active = True  # The menu highlights the active page.
        try:
            html = self.templates.get_template(page.meta.get("template", "main.html")).render(context)
        finally:
            page.active = False
        return config.plugins.on_post_page(html, page=page, config=config)

    def not_found(self, root: str) -> str:
        """Return the page for an address that leads nowhere. `root` is the path of the home page's folder."""
        from mkdocs.commands.build import get_context

        context = get_context(self.menu, self.files, self.config, base_url=root)
        return self.templates.get_template("404.html").render(context)


@cache
def renderer_for(contents: Contents, language: str) -> Renderer:
    """Return the renderer for single pages. A change to anything that it has loaded also replaces this process."""
    warnings_of_mkdocs()  # Loading the menu may already produce some.
    edition = Edition(contents)
    return Renderer(edition, edition.settings(), site_dir=Path(tempfile.gettempdir(), "never-written"))
