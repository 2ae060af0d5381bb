"""The chapters of the course, the stories of each, and the words by which a teacher looks for them."""

import re
import unicodedata
from collections.abc import Mapping
from typing import NamedTuple

from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.plugins.descriptor import descriptor, descriptors


def key_stories() -> set[str]:
    """The names of the few stories of each chapter that a lecture needs."""
    return {subject.story(name) for subject in descriptors() for name in subject.key_stories}


def are_a_pair(one: str, other: str) -> bool:
    """Whether two stories of one protocol are best seen side by side."""
    subject = descriptor(one.partition("/")[0])  # the protocol's descriptor; `story` gives a story's full name
    return any({one, other} == {subject.story(first), subject.story(second)} for first, second in subject.pairs)


def topics() -> list[tuple[str, list[str]]]:
    """Search keywords that do not occur in the titles, each with the protocol or the stories that they should find.

    The most relevant story comes first in each list.
    """
    subjects = descriptors()
    all_topics = [(subject.keywords, [subject.name]) for subject in subjects]
    for subject in subjects:
        for keywords, stories in subject.topics.items():
            all_topics.append((keywords, [subject.story(story) for story in stories]))
    return all_topics


def chapters() -> dict[str, list[str]]:
    """The names of the listed stories, by the title of their chapter, in the order of the course."""
    unlisted = {subject.story(name) for subject in descriptors() for name in subject.unlisted_stories}
    stories_by_chapter: dict[str, list[str]] = {}
    for name in scenario_files():
        if name in unlisted:
            continue
        subject = descriptor(name.partition("/")[0])
        title = subject.chapter or subject.title or subject.name
        stories_by_chapter.setdefault(title, []).append(name)
    first = [subject.story(name) for subject in descriptors() for name in subject.first_stories]
    for names in stories_by_chapter.values():
        names.sort(key=lambda name: first.index(name) if name in first else len(first))
    return stories_by_chapter


def listed_stories() -> list[str]:
    """The stories of all `chapters` in one list. To look up a name, use `scenario_files`, which has every story."""
    return [name for names in chapters().values() for name in names]


class _Rank(NamedTuple):
    """How well a story or a free board matches the typed words. It is a sort key, so lower values come first."""

    words_without_topic: int  # how many typed words occur only in its text, and in none of its keywords
    partial_words: int  # how many of those match only a part of a word in that text
    position_in_topics: int  # the sum of its positions in the lists of the matching keywords, where 0 is the best
    is_no_key_story: bool  # False for the few stories that a lecture needs, so these win a tie


def search_words(typed: str) -> list[str]:
    """Split a query at spaces and brackets, and between Latin and Chinese, which people type without a space."""
    text = unicodedata.normalize("NFKC", typed).casefold()
    return re.findall(r"[\u2e80-\u9fff]+|[^\s()\u2e80-\u9fff]+", text)


def search(typed: str, texts: Mapping[str, str]) -> list[str]:
    """Search stories and free boards for the typed words, and return the names of the matches, the best first.

    `texts` has the text to search for each name. Every typed word must occur in that text, or in the keywords
    (`topics`) that list the name.
    """
    words = search_words(typed)
    all_topics = topics()
    important = key_stories()
    ranks: dict[str, _Rank] = {}
    for name, text in texts.items():
        positions = _positions_in_topics(name, all_topics)
        other_words = []
        position_sum = 0
        for word in words:
            hits = [position for topic, position in positions.items() if _topic_has(topic, word)]
            if hits:
                position_sum += min(hits)
            else:
                other_words.append(word)

        searched_text = f"{name} {text}".casefold()
        if all(word in searched_text for word in other_words):
            partial_words = set(other_words) - set(re.findall(r"\w+", searched_text))
            ranks[name] = _Rank(len(other_words), len(partial_words), position_sum, name not in important)
    return sorted(ranks, key=lambda name: ranks[name])


def _positions_in_topics(name: str, all_topics: list[tuple[str, list[str]]]) -> dict[str, int]:
    """The topics that list this story or its protocol, each with the position at which it does."""
    protocol_name = re.split("[/:]", name)[0]
    positions = {}
    for topic, listed_names in all_topics:
        for position, listed in enumerate(listed_names):
            if listed in (name, protocol_name):
                positions[topic.casefold()] = position
    return positions


def _topic_has(topic: str, word: str) -> bool:
    """Whether a typed word matches these keywords.

    An English word must be the beginning of a keyword. Chinese has no spaces, so a Chinese word may occur anywhere.
    """
    if word.isascii():
        return f" {word}" in f" {topic}"
    return word in topic
