"""The plugin with which plain `mkdocs build` and `mkdocs serve` give the whole course. `site/hooks.py` loads it."""

import logging
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import click
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.livereload import LiveReloadServer
from mkdocs.plugins import event_priority

from consensus_lab.grading.authoring.readiness import require_ready
from consensus_lab.grading.lessons import lessons
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.catalogue import ENGLISH
from consensus_lab.site.build import expand_site, finish, in_tenths, mkdocs, notes_on_lessons, require_tools
from consensus_lab.site.edition import TERMS, languages_of
from consensus_lab.site.publishing.contents import Addresses, Contents
from consensus_lab.site.publishing.local import Application
from consensus_lab.site.publishing.output_folder import mark_as_built, refuse_to_empty
from consensus_lab.site.publishing.preview import Preview
from consensus_lab.site.publishing.repository import known_address
from consensus_lab.site.sources import read_yaml
from consensus_lab.site.workbench.own_solutions import lessons_to_publish

log = logging.getLogger("mkdocs.plugins.consensus_lab")


class Course:
    """Hands mkdocs the expanded pages instead of their sources, and completes the site that it has built."""

    def __init__(self) -> None:
        self._contents = Contents()
        self._configs: dict[str, Path] = {}  # the configuration of each language's expanded pages
        self._docs_dir = ""  # the folder with the sources of the pages
        self._cleanup = ExitStack()

    def on_config(self, config: MkDocsConfig) -> None:
        sources = Path(config.config_file_path).resolve().parent
        self._docs_dir = config.docs_dir
        folder = Path(self._cleanup.enter_context(tempfile.TemporaryDirectory(prefix="consensus-lab-site-")))
        with _as_plugin_error():
            require_tools(sources)
            published = lessons_to_publish(names=(), own=(), sources=sources)
            self._contents = Contents(sources, Addresses(repository=known_address()), published=published)
            for sentence in notes_on_lessons(self._contents):
                log.info(f"Note: {sentence}")
            if _will_follow_edits():
                # mkdocs insists on a build before it serves, but nobody will see that one. So it gets no pages.
                config.docs_dir = str(folder)
                config.nav = None
            else:
                site_dir = Path(config.site_dir)
                refuse_to_empty(site_dir)
                require_ready(lessons())
                self._expand_pages(config, folder)
                # mkdocs empties the folder next. Even if the build then fails, whatever is in it is the build's.
                self._cleanup.callback(mark_as_built, site_dir)

    def _expand_pages(self, config: MkDocsConfig, expanded: Path) -> None:
        """Write the pages of all languages into this folder, and point mkdocs at the English ones."""
        languages = languages_of(self._contents.sources)
        self._configs = expand_site(self._contents, languages, expanded, in_tenths(log.info))
        settings = read_yaml(self._configs[ENGLISH])
        config.docs_dir = str(expanded / settings["docs_dir"])
        config.nav = settings["nav"]
        config.copyright = settings.get("copyright")
        config.markdown_extensions.append(TERMS)

    @event_priority(-200)  # after the theme's plugins have written the search index
    def on_post_build(self, config: MkDocsConfig) -> None:
        if not _will_follow_edits():
            built = Path(config.site_dir)
            with _as_plugin_error():
                for code in self._configs.keys() - {ENGLISH}:
                    log.info(f"Building the translation in {built / code}")
                    mkdocs(self._configs[code], built / code, strict=config.strict)
                for sentence in finish(built, self._contents, log.info):
                    log.info(f"Note: {sentence}")
        config.docs_dir = self._docs_dir
        self._cleanup.close()

    def on_serve(self, server: LiveReloadServer, config: MkDocsConfig, **others: Any) -> None:
        """Serve the pages as `consensus-lab site` does, since mkdocs would build all of them again after each edit."""
        preview = self._cleanup.enter_context(Preview(self._contents, log.info, in_tenths(log.info)))
        server.set_app(Application(preview, server.mount_path))
        server.unwatch(config.docs_dir)
        server.unwatch(config.config_file_path)
        server.builder = lambda: None  # The option --watch may name further folders.
        log.info("An open page reloads when you save a page, a story, a lesson or the code")

    def on_shutdown(self) -> None:
        self._cleanup.close()


def _will_follow_edits() -> bool:
    """Return whether `on_serve` will be called. Its server makes each page when a browser asks for it."""
    command = click.get_current_context(silent=True)
    return command is not None and bool(command.params.get("livereload"))


@contextmanager
def _as_plugin_error() -> Iterator[None]:
    """Make mkdocs print a mistake in the sources as a sentence, without a traceback."""
    try:
        yield
    except (BadInput, OSError) as error:
        raise PluginError(str(error)) from error
