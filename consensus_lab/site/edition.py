"""Makes the HTML of the site in one language: its own pages and boards, over the same scripts and styles.

`site/zh/` holds the translated pages. A page without a translation appears in English, and says so.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path
from typing import Any

from consensus_lab.grading.lessons import Lesson
from consensus_lab.language.catalogue import speaking, translations
from consensus_lab.language.sentences import tr, translated
from consensus_lab.site.figures import story
from consensus_lab.site.handouts import handout_pages, with_menu
from consensus_lab.site.home import add_to_map
from consensus_lab.site.lectures import add_lectures
from consensus_lab.site.pages import expand_pages, stories_in
from consensus_lab.site.sources import BuildFailed, read_yaml, with_entry
from consensus_lab.site.workbench.data import write_lessons

CHINESE = "zh"
ENGLISH_ONLY = "This page is not translated yet. Here is the English one."
SEPARATOR = r"[\s\u200b\u3000\-、。，．？！；：（）“”/]+"
"""Between the words of the search: the theme's signs for Chinese, and brackets, quotes, colon and slash."""


def write_pages(pages: Path, only: Collection[str], own: Sequence[Lesson], lectures: Sequence[str]) -> list[str]:
    """Add the lessons and lectures to the pages of the present language, and expand all. Returns their stories.

    A quick preview leaves only a title of the pages that `only` does not name. Without names, all pages stay.
    """
    for file, text in handout_pages(own).items():
        (pages / file).write_text(text, encoding="utf-8")
    add_to_map(pages / "index.md", own)
    names = {page.stem for page in pages.glob("*.md")}
    if unknown := sorted(name for name in only if name not in names and not name.startswith("lecture-")):
        raise BuildFailed(f"there is no page {unknown[0]}; a page is named like its file, without .md")
    for name in names.difference(only or names):
        (pages / f"{name}.md").write_text(f"---\ndescription: {name}\n---\n\n# {name}\n", encoding="utf-8")
    stories = stories_in(pages)
    expand_pages(pages)
    add_lectures(pages, only, lectures)
    write_lessons(pages, own, only)
    return stories


def add_edition(
    copy: Path,
    code: str,
    config: str,
    sources: Path,
    only: Collection[str],
    own: Sequence[Lesson],
    lectures: Sequence[str],
) -> Path:
    """Write the pages of a language and their configuration into the copy of the site. Returns the configuration.

    `config` is the configuration of the English site, and `sources` has its pages as they were written. The stories of
    the figures are played once for all languages.
    """
    import yaml  # mkdocs brings it: without the extra `site`, the build says what to install

    pages = copy / code
    with speaking(code):
        for page in sorted((sources / "pages").glob("*.md")):
            if not (pages / page.name).exists():
                text = with_entry(_in_english(page.read_text(encoding="utf-8")), "source", f"site/pages/{page.name}")
                (pages / page.name).write_text(text, encoding="utf-8")
        for folder in ("assets", "histories"):
            if (copy / "pages" / folder).is_dir():
                shutil.copytree(copy / "pages" / folder, pages / folder)
        stories = write_pages(pages, only, own, lectures)
        words = json.dumps(_words(code, stories), ensure_ascii=False, separators=(",", ":"))
        (pages / "words.js").write_text(f"window.ConsensusLab = {{words:{words}}};\n", encoding="utf-8")
        settings = configured(read_yaml(with_menu(config, own)), code)
    index = copy / f"search.{code}.yml"
    if index.is_file():
        search = {"search": _search_for(tag_pages(index, pages), pages)}
        settings["plugins"] = [search if each == "search" else each for each in settings["plugins"]]
    configuration = copy / f"mkdocs.{code}.yml"
    configuration.write_text(yaml.safe_dump(settings, allow_unicode=True, sort_keys=False), encoding="utf-8")
    return configuration


def tag_pages(index: Path, pages: Path) -> list[str]:
    """Make each term of an index a tag of its chapter, so that a search finds that first. Returns the terms."""
    chapters = read_yaml(index)
    for name, terms in chapters.items():
        page = pages / f"{name}.md"
        page.write_text(with_entry(page.read_text(encoding="utf-8"), "tags", terms), encoding="utf-8")
    return [term for terms in chapters.values() for term in terms]


def _search_for(terms: list[str], pages: Path) -> dict[str, Any]:
    """The settings of the Chinese search.

    The terms go into the dictionary of jieba, which would cut 分布式锁 into 分布式 and 锁. The theme's stemmer is left
    out: it would file Proposer as "propos", where a search for the whole word does not look.
    """
    words = {word for term in terms for word in term.split() if not word.isascii()}
    dictionary = pages.with_suffix(".words.txt")
    dictionary.write_text("\n".join(sorted(words)), encoding="utf-8")
    return {"jieba_dict_user": str(dictionary), "separator": SEPARATOR, "pipeline": ["stopWordFilter"]}


def _in_english(text: str) -> str:
    """An English page with a line below its title that says why."""
    note = f'\n!!! note "{tr(ENGLISH_ONLY)}"\n'
    return re.sub(r"^# .*\n", lambda title: title[0] + note, text, count=1, flags=re.MULTILINE)


def _words(code: str, stories: Iterable[str]) -> dict[str, str]:
    """What the scripts of the figures say, and what they show of a story besides its narration."""
    found = translations(code, "player")
    for played in map(story, stories):
        sentences = [each for frame in played["frames"] for each in (frame["why"], *frame["violations"]) if each]
        sentences += [each for asked in played["questions"] for each in (asked["question"], *asked["answers"])]
        found |= {sentence: translated(sentence) for sentence in sentences}
    return found


def configured(config: dict[str, Any], code: str) -> dict[str, Any]:
    """The configuration of the English site for this language. Scripts and styles are those of the English site."""
    config["docs_dir"] = code
    config["site_description"] = tr(config["site_description"])
    config["theme"] |= {"language": code, "favicon": f"../{config['theme']['favicon']}"}
    config["extra_css"] = [f"../{file}" for file in config["extra_css"]]
    config["extra_javascript"] = ["words.js", *(f"../{file}" for file in config["extra_javascript"])]
    config["extra"]["scope"] = ".."  # so that all languages share the choice of light or dark
    config["extra"]["polyfills"] = [f"../{file}" for file in config["extra"]["polyfills"]]
    for language in config["extra"]["alternate"]:
        language["link"] = "" if language["lang"] == code else f"../{language['link']}"
    for palette in config["theme"]["palette"]:
        palette["toggle"]["name"] = tr(palette["toggle"]["name"])
    if "site_url" in config:
        config["site_url"] += f"{code}/"
    config["nav"] = [_entry(entry) for entry in config["nav"]]
    return config


def _entry(entry: dict[str, Any]) -> dict[str, Any]:
    """A part of the menu: a page, or a group of them."""
    ((name, inside),) = entry.items()
    return {tr(name): inside if isinstance(inside, str) else [_entry(each) for each in inside]}


def mkdocs(config: Path, target: Path, strict: bool = True) -> None:
    """Make HTML of the pages. Strict: a warning, such as a link to nowhere, fails the build.

    Its theme is maintained until May 2027, and zensical is the successor of both. The tests make the site with
    zensical, too, so that pages and configuration stay fit for either.
    """
    generate("mkdocs", "build", *["--strict"] * strict, "-f", str(config), "-d", str(target))


def generate(program: str, *arguments: str) -> None:
    """Run a generator of sites. Raises BuildFailed with what it has said."""
    quiet = os.environ | {"NO_MKDOCS_2_WARNING": "1"}  # else mkdocs advertises at every build
    command = [sys.executable, "-m", program, *arguments]
    done = subprocess.run(command, env=quiet, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise BuildFailed(f"{program} says:\n{(done.stderr + done.stdout).strip()}")
