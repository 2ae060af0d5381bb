"""A lecture plays the stories of the release that it was written for."""

import subprocess
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab import __version__
from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.lectures.reading import load_lecture, read_lecture
from consensus_lab.board.lectures.runs import runs_of
from consensus_lab.board.printed import printed
from consensus_lab.cli import main
from consensus_lab.language.catalogue import languages, speaking
from consensus_lab.plugins import catalogue
from consensus_lab.plugins.catalogue import NoScenario, scenario_files, settings_of
from consensus_lab.scenarios.releases import archive_of
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.site.lectures import lecture_page
from consensus_lab.tui.board.lecture import Talk
from consensus_lab.tui.opening import load_again
from tests.project.released.history import releases_since
from tests.site.packed_scripts import data_in

ROOT = Path(__file__).parents[3]
FORMAT_1 = "consensus-lab lecture 1\n"
FORMAT_2 = "consensus-lab lecture 2\n"


@pytest.fixture(autouse=True)
def in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def of_release(release):
    return f"consensus-lab lecture 5\nrelease: {release}\n"


def written(head, *slides):
    Path("a.lecture").write_text("\n".join([f"{head}title: A", *slides]), "utf-8")
    return "a.lecture"


def opened(head, *slides):
    """The lecture, and the first run of its first slide."""
    lecture = load_lecture(written(head, *slides))
    return lecture, runs_of(lecture)[1][0]


def command(*words):
    return CliRunner().invoke(main, words)


def rounds_of(run):
    return [list(one.numbers) for one in run.deck.rounds]


@pytest.mark.parametrize(
    ("head", "release"), [(FORMAT_1, "0.4.0"), (FORMAT_2, "0.5.0"), (of_release("0.4"), "0.4.0")], ids=["1", "2", "3"]
)
def test_the_head_decides_whose_rounds_a_slide_counts(head, release):
    lecture, run = opened(head, "story multi-paxos/normal 10")
    assert lecture.release == release
    assert rounds_of(run) == archive_of(release)["stories"]["multi-paxos/normal"]["rounds"]


@pytest.mark.parametrize("change", ["edited", "removed"])
def test_an_old_lecture_is_unaffected_by_what_happens_to_a_shipped_story(change, monkeypatch, tmp_path):
    slides = ["story ping/answered 2-4", "what if: A | 2 | c 2 | B", "flow C | ping/answered"]
    before, run_before = opened(FORMAT_2, *slides)
    edited = tmp_path / "01_answered.txt"
    edited.write_text("title: Edited\nprotocol: ping\n\nrun 1\n", "utf-8")
    stories = {"ping/answered": edited} if change == "edited" else {"ping/renamed": edited}
    monkeypatch.setattr(catalogue, "_stories", lambda name, folder: stories if name == "ping" else {})
    if change == "edited":
        assert load_scenario("ping/answered").title == "Edited"
    else:
        with pytest.raises(NoScenario):
            load_scenario("ping/answered")

    after, run_after = opened(FORMAT_2, *slides)
    assert after.parts == before.parts
    assert list(printed(run_after.deck)) == list(printed(run_before.deck))
    assert command("play", written(of_release(__version__), *slides), "--notes").exit_code == 2


def test_format_1_gets_the_later_release_if_only_that_has_one_of_its_stories():
    only_later = next(name for name in archive_of("0.5.0")["stories"] if name.startswith("raft/"))
    for slide in (f"story {only_later}", "free raft"):
        lecture, _ = opened(FORMAT_1, "story multi-paxos/normal 10", slide)
        assert (lecture.release, lecture.warning) == ("0.5.0", "")


def test_format_1_gets_the_release_that_has_its_rounds():
    last_round = len(archive_of("0.5.0")["stories"]["multi-paxos/normal"]["rounds"]) - 1
    for slide, release in ((f"multi-paxos/normal {last_round}", "0.5.0"), ("voting/one-acceptor 7", "0.4.0")):
        lecture, _ = opened(FORMAT_1, f"story {slide}")
        assert (lecture.release, lecture.warning) == (release, "")


def test_a_guess_is_reported_only_if_it_changes_a_slide():
    harmless = command("play", written(FORMAT_1, "story ping/answered"), "--notes")
    assert (harmless.exit_code, harmless.stderr) == (0, "")
    doubtful = command("play", written(FORMAT_1, "story ping/answered", "story multi-paxos/normal 10"), "--notes")
    assert doubtful.exit_code == 0
    assert "plays the stories of 0.4.0. With those of 0.5.0, the slide in line 4 would differ" in doubtful.stderr


def test_a_free_board_keeps_the_cast_that_its_name_meant():
    settings = settings_of(opened(FORMAT_1, "free three-phase-commit participants=3")[1].deck.start.cast)
    assert (settings["variant"], settings["late_lock"], settings["participants"]) == ("skeen", True, 3)


def test_one_slide_can_stay_with_an_earlier_release():
    assert opened(of_release(__version__), "story voting/one-acceptor@0.4.0 7")[1].rounds == range(7, 8)


def test_the_screen_loads_the_old_story_again():
    (session,) = Talk(written(FORMAT_1, "story multi-paxos/normal")).sessions[1]
    assert load_again(session).telling.folds == session.telling.folds
    assert session.telling.folds != load_scenario("multi-paxos/normal").perform().folds


def test_run_numbers_the_rounds_of_an_old_story():
    assert "round 7 of 7" in command("run", "voting/one-acceptor@0.4.0", "--rounds").output
    assert command("run", "voting/one-acceptor@0.3.0").exit_code == 2


@pytest.mark.long
def test_a_teachers_site_has_the_old_rounds_and_branches_off_from_the_old_story():
    lecture = written(FORMAT_1, "story voting/one-acceptor", "free three-phase-commit")
    script = lecture_page(lecture).files["figures/lecture-own-a.js"]
    _, story, board = data_in(script)
    assert len(story["runs"][0]["deck"]["rounds"]) == len(story["runs"][0]["places"]) == 8
    for slide in (story, board):
        assert slide["runs"][0]["start"]["edition"] == {"story_release": "0.4.0"}


@pytest.mark.parametrize("language", languages())
def test_a_shipped_lecture_names_this_release_so_that_its_copies_keep_working(language):
    with speaking(language):
        assert {load_lecture(name).release for name in lecture_files()} == {__version__}


def test_a_new_lecture_names_this_release_and_a_copy_that_of_its_original():
    assert command("new", "lecture", "fresh").exit_code == 0
    assert load_lecture("fresh.lecture").release == __version__
    written(f"# Mine\n{FORMAT_1}", "story voting/one-acceptor 7")
    assert command("new", "lecture", "copy", "--from", "a.lecture").exit_code == 0
    assert Path("copy.lecture").read_text("utf-8").startswith(f"# Mine\n{of_release('0.4.0')}title: A")


def test_a_story_that_only_this_release_has_is_not_called_a_typing_mistake(monkeypatch):
    newest = {"ping/newest": scenario_files()["ping/answered"]}
    monkeypatch.setattr(catalogue, "_stories", lambda name, folder: newest)
    said = command("play", written(FORMAT_2, "story ping/newest"), "--notes").output
    assert f"no story 'ping/newest' in release 0.5.0; release {__version__} has it" in said


def from_git(*words):
    return subprocess.run(["git", *words], cwd=ROOT, check=True, stdout=subprocess.PIPE, encoding="utf-8").stdout


@pytest.mark.soak(in_ci=["0.4.0-en", "0.5.0-zh"], covering="the two formats that name no release, and both languages")
@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("release", releases_since("0.4.0"))
def test_a_copy_of_any_lecture_of_an_earlier_release_opens_with_its_stories(release, language):
    archive = archive_of(release)
    files = from_git("ls-tree", "-r", "--name-only", archive["commit"], "consensus_lab").splitlines()
    lectures = [file for file in files if file.endswith(".lecture") and f"/{language}/" in file]
    assert len(lectures) >= 12
    for file in lectures:
        lecture = read_lecture(from_git("show", f"{archive['commit']}:{file}"), Path("copy.lecture"))
        for part, runs in zip(lecture.parts, runs_of(lecture), strict=True):
            for stretch, run in zip(part.stretches, runs, strict=True):
                assert part.kind == "free" or rounds_of(run) == archive["stories"][stretch.name]["rounds"], file
        assert lecture.release == release, file
