"""The chapters of the course, the stories of each, and the words by which a teacher looks for them."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Mapping

from consensus_lab.scenarios.catalogue import scenario_files
from consensus_lab.scenarios.descriptor import descriptor, descriptors


def key_stories() -> set[str]:
    """The few of each chapter that a lecture needs."""
    return {each.story(name) for each in descriptors() for name in each.key_stories}


def are_a_pair(one: str, other: str) -> bool:
    """Whether two stories of one protocol are best seen side by side."""
    home = descriptor(one.partition("/")[0])
    return any({one, other} == set(map(home.story, pair)) for pair in home.pairs)


def topics() -> list[tuple[str, list[str]]]:
    """Words that titles lack, with the protocol or the stories that they mean; the best story comes first."""
    known = descriptors()
    of_stories = [(words, list(map(each.story, names))) for each in known for words, names in each.topics.items()]
    return [*((each.keywords, [each.name]) for each in known), *of_stories]


def chapters() -> dict[str, list[str]]:
    """The names of the stories, by the title of their chapter, in the order of the course."""
    found: dict[str, list[str]] = {}
    for name in scenario_files():
        home = descriptor(name.partition("/")[0])
        found.setdefault(home.chapter or home.title or home.name, []).append(name)
    return found


def search(typed: str, texts: Mapping[str, str]) -> list[str]:
    """The names whose text or topics have all typed words. Topics count most, then whole words, then key stories."""
    words = unicodedata.normalize("NFKC", typed).casefold().split()
    ranks, known, keys = {}, topics(), key_stories()
    for name, text in texts.items():
        meant = {name, re.split("[/:]", name)[0]}
        own = {topic.casefold(): at for topic, names in known for at, each in enumerate(names) if each in meant}
        hits = [[at for topic, at in own.items() if " " * word.isascii() + word in f" {topic}"] for word in words]
        text = f"{name} {text}".casefold()
        others = [word for word, hit in zip(words, hits, strict=True) if not hit]
        if all(word in text for word in others):
            parts = len({*others} - {*re.findall(r"\w+", text)})
            ranks[name] = len(others), parts, sum(min(hit) for hit in hits if hit), name not in keys
    return sorted(ranks, key=ranks.__getitem__)
