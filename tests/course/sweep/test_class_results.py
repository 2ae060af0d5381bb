"""From the download of Moodle or Canvas to the points of each exercise, and the page for the next lecture."""

import csv
import json
import re
import tracemalloc
import zipfile
from pathlib import Path

import pytest

from consensus_lab.course.classroom.downloads import sorted_out
from consensus_lab.course.sweep.kinds import broken_promise
from consensus_lab.course.work.archives import MOST_OF_A_STUDENT
from consensus_lab.grading.lessons import find_lesson
from tests.cli.test_commands import invoke
from tests.course.classroom.test_submissions import BLANK, sweep
from tests.course.work.students import found_in, zipped


@pytest.fixture(autouse=True)
def elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def download(files):
    Path("all.zip").write_bytes(zipped(files))
    return Path("all.zip")


@pytest.mark.parametrize("is_unzipped", [False, True])
def test_each_student_of_a_download_is_found(is_unzipped):
    path = download(
        {
            "Ada Li_1_assignsubmission_file_/exercise.py": BLANK,
            "Ada Li_1_assignsubmission_onlinetext_/onlinetext.html": "",
            "Ada Li_2_assignsubmission_file_exercise (1).py": BLANK,
            "Ada Li_2_assignsubmission_file_scratch.py": "x = 1",
            "李娜_3_assignsubmission_file/work.zip": zipped({"a/b/exercise.py": BLANK, "__MACOSX/a/._b": "", "c": ""}),
            "kaybob_LATE_4_9001_exercise-2.py": BLANK,
            "oddcem_5_9002_essay.pdf": "",
            "raydan_6_9003_cut.zip": "PK",
            "woeeve_7_9004_huge.zip": zipped({"exercise.py": " " * (MOST_OF_A_STUDENT + 1)}),
        }
    )
    if is_unzipped:
        with zipfile.ZipFile(path) as archive:
            archive.extractall(path := Path("all"))
    rows, ignored = found_in(path)
    found = {row["student"]: row["text"] for row in rows if "unreadable" not in row}
    assert found == dict.fromkeys(["Ada Li (1)", "Ada Li (2)", "kaybob (4)", "李娜 (3)"], BLANK)
    assert ignored == ["oddcem_5_9002_essay.pdf"]
    cut, huge = (row["unreadable"] for row in rows if "unreadable" in row)
    assert cut.startswith(f"cannot read {path / 'raydan_6_9003_cut.zip'}: it is not a complete zip file")
    assert "too large" in huge


def test_a_zip_writes_nothing_outside_its_folder(tmp_path):
    names = ["../a.py", "x/../../b.py", "..\\c.py", f"{tmp_path}/d.py", "A_1_assignsubmission_file_../../e.py"]
    sorted_out(download(dict.fromkeys(names, "")), Path("sorted"))
    assert {path.name for path in tmp_path.iterdir()} == {"all.zip", "sorted"}


def test_failures_are_grouped_by_their_promise_and_not_by_their_case():
    headlines = [
        "a1 wrote. It has promised 1.p2, so it must refuse.\n  A.accept fails when p2 sends Prepare(1.p2).",
        "a2 sent. It has promised 3.p1, so it must refuse.\n  A.accept fails when p1 sends Accept(2.p1, red).",
        "a2 sent. The vote must be on disk.\n  A.accept fails when p1 sends Accept(2.p1, red).",
        "Forgetful: a1 has gone back. This violates Memory (an acceptor never forgets).\n  A.accept fails at step 9.",
        "a2 has lost its vote. This violates Memory (an acceptor never forgets).\n  A.accept fails at step 4.",
    ]
    promises = list(map(broken_promise, headlines))
    assert list(map(promises.index, promises)) == [0, 0, 2, 3, 3]


@pytest.mark.long
def test_the_texts_of_a_class_are_not_held_in_memory():
    def peak(count):
        download({f"s{number}.py": "#" * 100_000 for number in range(count)})
        tracemalloc.start()
        try:
            assert f"{count} submissions" in sweep("submissions", "all.zip", "--workers", 1, "--resume", count).output
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    peak(2)  # for the imports
    assert peak(12) - peak(3) < 3 * 100_000


@pytest.mark.long
def test_a_class_gets_points_by_exercise_and_a_nameless_run_of_its_mistake():
    right = find_lesson("paxos").read("solution.py")
    wrong = right.partition("class ListeningProposer")[0].replace("accept.ballot >= self.promised", "'<script>'")
    files = {
        "lovelaceada_1_100_exercise.py": f"{wrong}\nAUTHOR = 'Ada'\n",
        "lynchnancy_2_200_exercise.py": f"# Nancy Lynch\n{wrong}",
        "nobody_3_300_exercise.py": wrong.replace("from consensus_lab.", "from no_such_module."),
    }
    Path("list.csv").write_text('Student,ID,SIS User ID\n"Lovelace, Ada",1,A1\n"Lynch, Nancy",2,N2\n=cmd,4,\n')
    outputs = ("--csv", "g.csv", "--json", "g.json", "--html", "class.html")
    shown = sweep("submissions", download(files), "--class", "list.csv", "--workers", 1, *outputs).output
    assert "no result for =cmd" in shown
    assert "nobody (3) does not match exactly one student" in shown
    ada, _, _, missing = csv.DictReader(Path("g.csv").read_text("utf-8-sig").splitlines())
    assert (ada["student_id"], ada["last_name"], missing["last_name"], missing["score"]) == (
        "A1", "Lovelace", "'=cmd", ""
    )  # fmt: skip
    assert sum(float(ada[name]) for name in ada if name.startswith("03.")) == float(ada["score"]) > 0
    exercises = json.loads(Path("g.json").read_text())["rows"][0]["exercises"]
    assert [each["status"] for each in exercises[1:4]] == ["pass", "fail", "unwritten"]
    page = Path("class.html").read_text()
    assert "66 % (2)" in page
    assert re.findall(r"<b>(\d) ×", page) == ["2"]
    assert "&lt;script&gt;" in page
    assert "<script" not in page
    published = page + "".join(file.read_text() for file in Path("class-runs").rglob("*.*"))
    assert not re.search(r"(?i)\bada\b|lovelace|nancy|lynch", published)
    played = invoke("replay", re.search(r"consensus-lab play (\S+)", page)[1])
    assert "accept: force Accept" in played.output
    assert "must reject" in Path("class-runs/1/run.trace").read_text()


@pytest.mark.parametrize(
    "files",
    [
        {"ada_1_100_all.zip": zipped({"a/exercise.py": BLANK + "#a", "b/exercise.py": BLANK + "#b"})},
        {"ada_1_100_exercise.py": "#a", "ada_1_101_exercise-1.py": "#b"},
        {"ada_1_assignsubmission_file/exercise.py": "#a", "ada_1_assignsubmission_file/exercise (1).py": "#b"},
        {"ada_1_100_exercise.py": "#a", "ada_1_101_Exercise_final.py": "#b", "ada_1_102_test_exercise.py": "#c"},
    ],
)
def test_no_answer_of_a_student_is_dropped_or_stops_the_class(files):
    found = found_in(download(files | {"bob_2_200_exercise.py": ""})).rows
    assert [row["student"] for row in found] == ["ada (1) / 1", "ada (1) / 2", "bob (2)"]
    assert {row["text"][-2:] for row in found} == {"#a", "#b", ""}


@pytest.mark.long
def test_two_lessons_give_two_marks_but_two_versions_are_left_to_the_teacher():
    ping, commit = (text + "import no_such_module" for text in (find_lesson("ping").read("solution.py"), BLANK))
    files = {"ada_1_100_a.py": ping, "ada_1_101_b.py": commit, "bob_2_200_a.py": ping, "bob_2_201_b.py": ping + "s"}
    Path("list.csv").write_text("Student,ID,SIS User ID\nAda,1,A1\nBob,2,B2\n")
    shown = sweep("submissions", download(files), "--class", "list.csv", "--workers", 1, "--csv", "g.csv").output
    rows = csv.DictReader(Path("g.csv").read_text("utf-8-sig").splitlines())
    assert [(row["student_id"], row["assignment"][:2]) for row in rows] == [
        ("A1", "00"), ("A1", "01"), ("bob (2) / 1", "00"), ("bob (2) / 2", "00"), ("B2", "")
    ]  # fmt: skip
    assert re.search(r"ada \(1\) +01_two_phase_commit +0/", shown)
    assert f"grade again: {Path('all.zip/bob_2_200_a.py')}, {Path('all.zip/bob_2_201_b.py')}" in shown
