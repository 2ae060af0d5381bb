"""What the build contributes to the site's search. The ranking itself happens in the browser (`player/search/`).

`site/search.en.yml` and `site/search.zh.yml` list the terms that each chapter explains, and the commands that each
manual explains. They reach the search index as the tags of that page, together with its question from `site/map.yml`.
A chapter also has a boost in the index, which is greater on the path than on a side trip.
"""

import json
import warnings
from functools import lru_cache
from pathlib import Path
from typing import Any

from consensus_lab.course.steps.path import stops
from consensus_lab.site.chapters import chapters
from consensus_lab.site.sources import SOURCES, read_yaml, with_entry

# The theme imports jieba. When Python compiles that for the first time, it would print a dozen lines of warnings.
warnings.filterwarnings("ignore", category=SyntaxWarning, module=r".*\bjieba\b")

SEPARATOR = r"[\s\u200b\u3000\-、。，．？！；：（）“”/]+"
"""What separates words in the Chinese search: the theme's usual signs, plus brackets, quotes, colon and slash."""
BOOST_ON_PATH = 1.5
BOOST_OF_SIDE_TRIP = 1.3
"""The factors by which a chapter's sections outrank those of other pages that fit a query equally well."""


def terms_by_page(language: str, sources: Path = SOURCES) -> dict[str, list[str]]:
    """Return the terms that each chapter explains, by the name of its page. A language may have no such list."""
    return _read(sources / f"search.{language}.yml")


def _read(file: Path) -> dict[str, Any]:
    """Return the entries of a YAML file, which are none if it does not exist."""
    return _parsed(file.read_text(encoding="utf-8")) if file.is_file() else {}


@lru_cache(maxsize=8)
def _parsed(text: str) -> dict[str, Any]:
    """Every page asks for the same files. They are cached by their content, so an author's edit takes effect."""
    return dict(read_yaml(text))


def with_search_terms(text: str, page_name: str, language: str, sources: Path = SOURCES) -> str:
    """Return a page whose tags are the terms that it explains and the question that it answers, if it is a chapter."""
    terms = terms_by_page(language, sources).get(page_name)
    if not terms:
        return text
    question = _read(sources / "map.yml").get(page_name, {}).get(language)
    return with_entry(text, "tags", [*terms, question] if question else terms)


def with_search_boost(text: str, page_name: str) -> str:
    """Return a page with its boost, if it is a chapter. A featured side trip counts as a part of the path."""
    if not any(chapter.page == page_name for chapter in chapters()):
        return text
    on_path = {stop.page for stop in stops()}
    featured = {trip.page for stop in stops() for trip in stop.side_trips if trip.featured}
    boost = BOOST_ON_PATH if page_name in on_path | featured else BOOST_OF_SIDE_TRIP
    return with_entry(text, "search", {"boost": boost})


def search_settings(language: str, dictionary: Path, sources: Path = SOURCES) -> dict[str, Any]:
    """Return the settings of the theme's search plugin for Chinese, and write the file `dictionary`, which they name.

    The library jieba cuts Chinese text into words. It needs our terms in its dictionary, or it would cut 分布式锁 into
    分布式 and 锁.
    """
    chinese_words: set[str] = set()
    for terms in terms_by_page(language, sources).values():
        chinese_words.update(word for term in terms for word in term.split() if not word.isascii())
    dictionary.write_text("\n".join(sorted(chinese_words)), encoding="utf-8")
    return {"jieba_dict_user": str(dictionary), "separator": SEPARATOR, "pipeline": ["stopWordFilter"]}


def without_escapes(index: str) -> str:
    """Return the JSON of the theme's index with its characters as they are. An escape doubles a Chinese one's size."""
    return json.dumps(json.loads(index), ensure_ascii=False, separators=(",", ":"))
