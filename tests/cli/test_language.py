"""`--lang`, the locale, and what they change."""

import os
import subprocess
import sys
from importlib import import_module

import pytest
from click.testing import CliRunner

from consensus_lab.grading.pytest_plugin.items import describe_test
from consensus_lab.language import catalogue, sentences
from consensus_lab.language.sentences import translated

RUN = ("run", "ping/answered", "--quiet")


@pytest.fixture
def chinese():
    """Speak a few sentences, and English again after the test."""
    yield lambda words: sentences.speak(words)
    sentences.speak({})


def said(*arguments, **variables):
    """What a command prints in an environment with these variables and no other word about the language."""
    unsaid = ("CONSENSUS_LAB_LANG", "LANG", "LC_ALL", "LC_MESSAGES", "LANGUAGE")
    surroundings = {name: value for name, value in os.environ.items() if name not in unsaid}
    done = subprocess.run(
        [sys.executable, "-m", "consensus_lab", *arguments],
        env=surroundings | {"PYTHONUTF8": "1"} | variables,
        capture_output=True,
        text=True,
        encoding="utf-8",
        check=False,
    )
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize(
    ("variables", "language"),
    [
        ({}, "en"),
        ({"LANG": "zh_CN.UTF-8"}, "zh"),
        ({"LANG": "zh"}, "zh"),
        ({"LANG": "zh_CN.UTF-8", "LC_MESSAGES": "en_US.UTF-8"}, "en"),
        ({"LANG": "zh_CN.UTF-8", "LC_ALL": "C"}, "en"),
        ({"LANG": "en_US.UTF-8", "LC_ALL": "zh_TW.UTF-8"}, "zh"),
        ({"LANG": "fr_FR.UTF-8"}, "en"),
        ({"LANG": "../zh"}, "en"),
        ({"LANG": "zh_CN.UTF-8", "CONSENSUS_LAB_LANG": "en"}, "en"),
    ],
)
def test_the_language_is_that_of_the_locale_unless_it_is_said(monkeypatch, variables, language):
    for name in ("CONSENSUS_LAB_LANG", "LC_ALL", "LC_MESSAGES", "LANG"):
        monkeypatch.delenv(name, raising=False)
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert catalogue.wanted() == language


@pytest.mark.parametrize("arguments", [RUN, ("run", "no/such-story"), ("--no-such-option",)], ids=" ".join)
def test_the_language_of_a_command_ends_with_it(arguments):
    main = import_module("consensus_lab.cli").main
    CliRunner().invoke(main, ["--lang", "zh", *arguments])
    assert (sentences.language(), catalogue.wanted()) == ("en", "en")


@pytest.mark.long
def test_the_option_stands_before_the_command_or_after_it():
    in_chinese = said("--lang", "zh", *RUN)
    assert in_chinese == said(*RUN, "--lang", "zh") == said(*RUN, LANG="zh_CN.UTF-8")
    assert "未决定" in in_chinese
    assert said(*RUN) == said("--lang", "en", *RUN, LANG="zh_CN.UTF-8")


@pytest.mark.long
def test_who_reads_english_does_not_wait_for_the_translations():
    program = "import sys; from consensus_lab.cli import main; main(['scenarios', 'ping'], standalone_mode=False)"
    program += "; sys.exit('polib' in sys.modules)"
    subprocess.run([sys.executable, "-c", program], check=True, stdout=subprocess.DEVNULL)


def test_the_name_of_a_teachers_test_is_not_half_translated(chinese, request, monkeypatch):
    def test_four_nodes(): ...

    chinese({"{count} nodes": "{count} 个节点"})
    item = pytest.Function.from_parent(request.node.parent, name="test_four_nodes", callobj=test_four_nodes)
    monkeypatch.setattr(item, "get_closest_marker", lambda name: pytest.mark.long.mark)  # in place of its points
    assert translated("Four nodes") != "Four nodes"
    assert describe_test(item)["name"] == "Four nodes"


def test_values_are_put_into_the_sentence_of_either_language(chinese):
    assert sentences.tr("{node} waits for {what}", node="p1", what="votes") == "p1 waits for votes"
    chinese({"{node} waits for {what}": "{what}:{node}"})
    assert sentences.tr("{node} waits for {what}", node="p1", what="votes") == "votes:p1"


def test_a_finished_sentence_is_recognised_with_its_values(chinese):
    chinese({"p2 takes ballot {number}.p2, and waits": "p2 取得 {number}.p2", "red is chosen": "选定 red"})
    assert sentences.translated("p2 takes ballot 7.p2, and waits") == "p2 取得 7.p2"
    assert sentences.translated("red is chosen") == "选定 red"
    assert sentences.translated("p2 takes no ballot") == "p2 takes no ballot"


def test_things_are_counted(chinese):
    assert [sentences.counted(number, "message") for number in (0, 1, 2)] == ["0 messages", "1 message", "2 messages"]
    chinese({"{count} messages": "{count} 条消息"})
    assert sentences.counted(1, "message") == "1 条消息"


@pytest.mark.long
@pytest.mark.parametrize(
    ("command", "words"),
    [
        ("fuzz two-phase-commit --seeds 20 --workers 1", ("20 个种子通过", "始终： AC1", "在 20 个种子里", "次超时")),
        ("sweep seeds two-phase-commit --seeds 20 --workers 1", ("20 个种子：", "20 通过", "这个进程上的")),
        ("contrast nothing-fails", ("没有故障", "协议", "强制写盘")),
    ],
)
def test_random_runs_sweeps_and_comparisons_are_told_in_chinese(command, words):
    name, *arguments = command.split()
    with catalogue.speaking("zh"):
        told = CliRunner().invoke(import_module(f"consensus_lab.cli.{name}").command, arguments).output
    assert [word for word in words if word not in told] == [], told
