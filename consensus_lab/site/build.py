"""Builds the whole site: expands its pages into a temporary folder, runs mkdocs there, and adds Python beside them."""

import gc
import importlib.util
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from consensus_lab.grading.handing_out import notes_on
from consensus_lab.grading.lessons import Lesson, lessons
from consensus_lab.installation import command_to_install, python_command
from consensus_lab.language.catalogue import ENGLISH, speaking
from consensus_lab.plugins.descriptor import course_first
from consensus_lab.site.book.printing import add_books, printer
from consensus_lab.site.cache.backlog import Backlog, Progress
from consensus_lab.site.cache.inputs import read_inputs
from consensus_lab.site.cache.parts import Parts
from consensus_lab.site.cache.store import CacheKey
from consensus_lab.site.cache.workers import ENVIRONMENT, OBJECTS_BETWEEN_COLLECTIONS
from consensus_lab.site.edition import Edition, folder_name, languages_of, what_search_lacks
from consensus_lab.site.fetching.fonts import add_fonts
from consensus_lab.site.handouts import own_lessons
from consensus_lab.site.laboratory import add_laboratory
from consensus_lab.site.publishing.contents import ANYWHERE, Addresses, Contents
from consensus_lab.site.publishing.not_found import make_pages_portable
from consensus_lab.site.publishing.offline import list_files
from consensus_lab.site.publishing.output_folder import refuse_unfit, replace_build
from consensus_lab.site.search import without_escapes
from consensus_lab.site.sources import REPOSITORY, SOURCES, BuildFailed
from consensus_lab.site.workbench.editor import add_editor
from consensus_lab.site.workbench.own_solutions import notes_on_solutions


@contextmanager
def _rare_garbage_collections() -> Iterator[None]:
    """Look for reference cycles as rarely as a worker does."""
    usual_thresholds = gc.get_threshold()
    gc.set_threshold(OBJECTS_BETWEEN_COLLECTIONS)
    try:
        yield
    finally:
        gc.set_threshold(*usual_thresholds)


@_rare_garbage_collections()
def build(
    target: Path,
    sources: Path = SOURCES,
    addresses: Addresses = ANYWHERE,
    only: Collection[str] = (),
    own: Sequence[Lesson] = (),
    book: bool = False,
    lectures: Sequence[str] = (),
    say: Callable[[str], object] = lambda sentence: None,
    *,
    published: Sequence[str] = (),
    whole: bool = False,
) -> list[str]:
    """Build the site in `target`, which is new, empty or an older build. Return a sentence for each missing part.

    `only` names the pages of a preview. `own` and `lectures` are a teacher's lessons and lectures, and `published`
    names the lessons whose solutions she wants on the site. With `whole`, a missing part fails the build. `say` is told
    how far the build is, and what it has kept. Raises BadInput or OSError, and then leaves an older build as it was.
    """
    target = target.expanduser().resolve()
    folders = tuple(lesson.folder for lesson in own)
    contents = Contents(sources, addresses, folders, tuple(lectures), tuple(only), tuple(published))
    require_tools(sources)
    if target.is_relative_to(REPOSITORY):
        raise BuildFailed(f"{target} is inside the repository; name a folder outside {REPOSITORY}")
    refuse_unfit(target, [REPOSITORY, sources, *folders, *map(Path, lectures)])
    if book:
        printer()  # Fail before the long part if nothing can print the book.
    with tempfile.TemporaryDirectory(prefix="consensus-lab-site-") as temporary:
        workspace = Path(temporary)
        configs = expand_site(contents, languages_of(sources), workspace / "site", in_tenths(say))

        say("Turning the pages into HTML")
        built = workspace / "built"
        # mkdocs empties the folder that it fills, so each translation moves into the English folder only afterwards.
        outputs = {code: built if code == ENGLISH else workspace / code for code in configs}
        with ThreadPoolExecutor() as pool:
            # A strict build fails on broken links, which a preview of `only` some pages always has.
            runs = [pool.submit(mkdocs, configs[code], outputs[code], strict=not only) for code in configs]
        for run in runs:
            run.result()
        for code in outputs.keys() - {ENGLISH}:
            shutil.move(outputs[code], built / code)

        missing_parts = finish(built, contents, say, book=book)
        if whole and missing_parts:
            raise BuildFailed("it would not be whole, because " + "; and ".join(missing_parts))
        for sentence in replace_build(target, built):
            say(sentence)
    return missing_parts


def notes_on_lessons(contents: Contents) -> list[str]:
    """Return the sentences that tell a teacher what the site has of her lessons, and what it leaves out."""
    on_site = (*lessons(), *own_lessons(contents.lessons))
    return [*notes_on(on_site), *notes_on_solutions(on_site, contents.published)]


# -- before mkdocs -----------------------------------------------------------------------------------------------------


@course_first()  # The chapters show the course's own protocols, whatever else is installed.
def expand_site(contents: Contents, languages: Sequence[str], folder: Path, progress: Progress) -> dict[str, Path]:
    """Write the expanded pages into a new folder. Return the configuration file of each language. Raises BadInput.

    The result is an ordinary site that needs no plugin, so Zensical can build it as well as mkdocs.
    """
    import yaml  # It comes with mkdocs. Importing it late lets the build say what to install if it is missing.

    parts = Parts(read_inputs(contents))
    editions = {}
    missing_parts: list[CacheKey] = []
    for code in languages:
        with speaking(code):
            editions[code] = Edition(contents)
            missing_parts += filter(parts.is_missing, editions[code].parts)
    with Backlog(contents, parts.inputs, progress) as backlog:
        backlog.add(missing_parts)
        backlog.wait(until_failure=True)  # Writing the pages meets the same failure, and can say where it is.

    shutil.copytree(contents.sources / "theme", folder / "theme")
    configs = {}
    for code, edition in editions.items():
        with speaking(code):
            edition.write(folder / folder_name(code), parts.get)
            settings = edition.settings(folder)
        configs[code] = folder / ("mkdocs.yml" if code == ENGLISH else f"mkdocs.{code}.yml")
        configs[code].write_text(yaml.safe_dump(settings, allow_unicode=True, sort_keys=False), encoding="utf-8")
    return configs


def in_tenths(say: Callable[[str], object]) -> Progress:
    """Return a function that reports the progress of the figures, with one line for each tenth."""
    reported_tenths = -1

    def report(done: int, total: int) -> None:
        nonlocal reported_tenths
        tenths = 10 * done // total
        if tenths != reported_tenths:
            say(f"Making figures, tables and slides: {100 * done // total}%")
        reported_tenths = tenths

    return report


# -- mkdocs ------------------------------------------------------------------------------------------------------------


def mkdocs(config: Path, target: Path, strict: bool = True) -> None:
    """Turn the pages into HTML. If `strict` is set, a warning such as a broken link fails the build.

    The theme is maintained until May 2027, and zensical is the successor of both mkdocs and the theme. The tests also
    build the site with zensical, so that the pages and the configuration keep working with either.
    """
    flags = ["--strict"] if strict else []
    generate("mkdocs", "build", *flags, "-f", str(config), "-d", str(target))


def generate(program: str, *arguments: str) -> None:
    """Run a site generator. If it fails, raise BuildFailed with its output."""
    environment = os.environ | ENVIRONMENT
    command = python_command("-m", program, *arguments)
    result = subprocess.run(
        command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
    )
    if result.returncode != 0:
        raise BuildFailed(f"{program} says:\n{(result.stderr + result.stdout).strip()}")


# -- after mkdocs ------------------------------------------------------------------------------------------------------


@course_first()
def finish(built: Path, contents: Contents, say: Callable[[str], object], *, book: bool = False) -> list[str]:
    """Add Python, the editor, the fonts and the list for offline copies. Return a sentence for each missing part."""
    unindent_menus(built)
    _shorten_search_indexes(built)
    if not contents.addresses.site:
        make_pages_portable(built)
    say("Adding Python for the browser")
    all_lessons = (*lessons(), *own_lessons(contents.lessons))
    # Each of these is None on success, or a sentence on what could not be fetched.
    missing_parts = [add_laboratory(built, all_lessons), add_editor(built), add_fonts(built / "fonts")]
    missing_parts += map(what_search_lacks, languages_of(contents.sources))
    if book:
        say("Printing the book")
        add_books(built, contents.addresses.site, contents.only)
    list_files(built)
    return [sentence for sentence in missing_parts if sentence]


def unindent_menus(site: Path) -> None:
    """Remove the blank lines and indentation that the theme puts before a page's text, about 25 kB on every page."""
    for page in site.rglob("*.html"):
        before, article, rest = page.read_bytes().partition(b"<article")
        if article:  # The text itself stays as it is, because white space matters in its listings.
            page.write_bytes(re.sub(rb"\n\s+", b"\n", before) + article + rest)


def _shorten_search_indexes(site: Path) -> None:
    """Each language has its index twice: as JSON, and at the end of a script for pages that were opened as files."""
    pattern = "search/search_index.js*"
    for file in (*site.glob(pattern), *site.glob(f"*/{pattern}")):
        before, brace, rest = file.read_text("utf-8").partition("{")
        file.write_text(before + without_escapes(brace + rest), "utf-8")


def require_tools(sources: Path) -> None:
    """Raise BuildFailed if the sources of the site are missing, or the libraries that build it."""
    if not (sources / "mkdocs.yml").is_file():
        raise BuildFailed(
            f"there is no {sources / 'mkdocs.yml'}: the site is built from a checkout of the repository, "
            "or from a package that was installed from it"
        )
    if not all(map(importlib.util.find_spec, ("material", "mkdocs"))):
        raise BuildFailed(f"building the site needs mkdocs-material: {command_to_install('mkdocs-material>=9.7.7')}")
