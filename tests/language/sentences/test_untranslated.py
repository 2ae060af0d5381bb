"""The checks for untranslated sentences can fail, and they accept names and values."""

import pytest

from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import counted, tr, translated
from tests.language.sentences.english import _said_in
from tests.language.sentences.untranslated import all_translated, english_phrases


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("say", [lambda: tr("{node} juggles", node="p1"), lambda: counted(2, "juggler")])
def test_a_sentence_without_an_entry_is_refused_in_any_language(language, say):
    with pytest.raises(AssertionError, match="juggle"), all_translated(), speaking(language):
        say()


def test_translated_sentences_names_and_bare_placeholders_pass():
    with speaking("zh"):
        with all_translated():
            assert not tr("in flight").isascii()
            assert tr("{text}", text=translated("Prepare 1.p1")) == "Prepare 1.p1"
        assert not tr("in flight").isascii()


def test_a_phrase_is_found_between_chinese_words():
    assert english_phrases("a1 和 a2 promise ballot 1.p1。然后Clocks juggle.") == {"promise ballot", "Clocks juggle."}
    assert english_phrases("p1 发出 Accept red，c1 的 fencing token 是 3，set /app hello") == set()


def test_a_sentence_is_collected_through_variables_and_conditions(tmp_path):
    code = tmp_path / "words.py"
    code.write_text(
        'LATE = "late"\n'
        "def words(step):\n"
        '    usual = "usual" if step.is_first else "again"\n'
        "    sentence = LATE if step.is_late else usual\n"
        "    return step.fact(sentence)\n",
        encoding="utf-8",
    )
    assert set(_said_in(code)) == {"late", "usual", "again"}
