"""The catalogues hold every English sentence, and each translation has the placeholders of its sentence."""

import string
from functools import cache

import polib
import pytest

from consensus_lab.language.catalogue import NOT_IN_SIMULATOR
from tests.language.sentences.catalogues import AREAS, FOLDER, by_text, files, gaps, merged
from tests.language.sentences.english import Sentence

FILES = files()
every_file = pytest.mark.parametrize(("code", "area"), FILES)


@cache
def stored_catalogue(code: str, area: str) -> polib.POFile:
    return polib.pofile(str(FILES[code, area]))


def placeholders(text: str) -> set[str]:
    return {name for _, name, _, _ in string.Formatter().parse(text) if name is not None}


def test_each_language_has_a_file_for_each_area():
    assert FILES
    assert {*FOLDER.glob("*/*.po"), *FOLDER.parent.glob("**/teaching/*.po")} == {*FILES.values()}, (
        "run 'make sentences'"
    )


@every_file
def test_it_has_the_sentences_of_today(code, area):
    catalogue = stored_catalogue(code, area)
    english = {text: sentence.in_simulator for text, sentence in by_text(AREAS[area]()).items()}
    stored = {entry.msgid: NOT_IN_SIMULATOR not in entry.flags for entry in catalogue}
    assert stored == english, "run 'make sentences', and translate what it lists"


@every_file
def test_a_translation_has_the_same_placeholders(code, area):
    for entry in stored_catalogue(code, area).translated_entries():
        if "{" in entry.msgid:
            assert placeholders(entry.msgstr) == placeholders(entry.msgid), entry.msgid


@every_file
def test_no_sentence_lacks_its_translation(code, area):
    assert gaps(stored_catalogue(code, area)) == []


def test_a_sentence_has_one_translation_in_all_files():
    """The program reads all files into one table, so a word such as "yes" cannot differ from story to story."""
    found = {}
    for code, area in FILES:
        for entry in stored_catalogue(code, area).translated_entries():
            found.setdefault((code, entry.msgid), set()).add(entry.msgstr)
    assert {sentence: texts for sentence, texts in found.items() if len(texts) > 1} == {}


def catalogue(**translations):
    old = polib.POFile()
    old.extend(polib.POEntry(msgid=english.replace("_", " "), msgstr=told) for english, told in translations.items())
    return old


def test_a_translation_stays_with_its_sentence():
    new = merged(catalogue(It_votes_yes="它投赞成票"), [Sentence("New here", ""), Sentence("It votes yes", "")])
    assert [(entry.msgid, entry.msgstr, entry.fuzzy) for entry in new] == [
        ("New here", "", False),
        ("It votes yes", "它投赞成票", False),
    ]


def test_if_the_english_changes_the_translation_is_only_proposed():
    new = merged(catalogue(The_vote_arrives_late="投票迟到"), [Sentence("The vote arrives too late", "")])
    again = merged(new, [Sentence("The vote arrives too late", "")])
    for entry in (*new, *again):
        assert (entry.msgstr, entry.fuzzy, entry.previous_msgid) == ("投票迟到", True, "The vote arrives late")
        assert not entry.translated()
