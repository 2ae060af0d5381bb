"""What a lesson's page downloads and opens. This part needs no browser."""

import io
import json
import zipfile
from base64 import b64decode, b64encode

import pytest

from consensus_lab.course.work.opening import open_workbook
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.site.browser.grading.calls import answer
from tests.course.work.students import found_in

TEXT = find_lesson("ping").read("exercise.py") + "# café\n"
SOLVED = find_lesson("ping").read("solution.py")
LOG = find_lesson("21").read("exercise.py")
STORE = {"exercise.py": find_lesson("22").read("exercise.py"), "lesson_21_log.py": LOG, "helper.py": "A = 1\n"}


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("consensus_lab.site.browser.grading.calls.HOME", tmp_path)


def ask(function, lesson="00_ping", **values):
    return json.loads(
        answer(lesson, json.dumps({"call": f"consensus_lab.site.browser.grading.folders:{function}"} | values))
    )


def opened(files, lesson="00_ping"):
    return ask("opened", lesson, chosen={name: b64encode(data).decode() for name, data in files.items()})


def zipped(files):
    with zipfile.ZipFile(whole := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as packed:
        for name, data in files.items():
            packed.writestr(name, data)
    return whole.getvalue()


def test_the_commands_take_a_projects_folder_and_pack_as_they_are(tmp_path):
    stage, older = (each.name for each in find_lesson("22").exercises[:2])
    progress = {"passed": [stage, older], "hints": {stage: 1}, "versions": {older: "of other code"}}
    folder = b64decode(ask("folder", "22_store", files=STORE, **progress)["bytes"])
    pack = b64decode(ask("packed", "22_store", files=STORE, student="Bo", passed=[])["bytes"])
    zipfile.ZipFile(io.BytesIO(folder)).extractall(tmp_path / "class" / "Ada")
    (tmp_path / "class" / "pack.zip").write_bytes(pack)
    book = open_workbook(str(tmp_path / "class" / "Ada" / "22_store"))
    assert (book.passed, [each.name for each in book.stale]) == ({stage}, [older])
    rows = found_in(tmp_path / "class").rows
    assert {row["student"]: {"exercise.py": row["text"]} | row["beside"] for row in rows} == {"Ada": STORE, "Bo": STORE}
    reopened = opened({"a.zip": folder}, "22_store")
    assert [ancestor.keys() for ancestor in reopened.pop("ancestors")] == [STORE.keys()]
    assert reopened == {"files": STORE, "passed": sorted(book.passed), "hints": {stage: 1}}
    assert opened({"a.zip": pack}, "22_store")["files"] == STORE


@pytest.mark.parametrize(
    "files",
    [
        {"exercise (1).py": TEXT.replace("\n", "\r\n").encode("utf-8-sig")},
        {"Exercise.py.txt": TEXT.encode("utf-16")},
        {"a.ZIP": zipped({"a\\exercise.py": TEXT, "__MACOSX/a/exercise.py": "x", "../exercise.py": "x"})},
        {"all/a/exercise.py": TEXT.encode(), "all/b/exercise.py": LOG.encode(), "all/a/old.zip": b"x"},
    ],
)
def test_files_open_as_people_save_them(files):
    assert opened(files)["files"] == {"exercise.py": TEXT}


def test_an_undeclared_encoding_is_read_as_the_grader_reads_it():
    assert opened({"exercise.py": TEXT.encode("cp1252")})["files"] == {"exercise.py": TEXT.replace("é", r"\xe9")}


def test_a_declared_encoding_is_read_and_declared_anew():
    found = opened({"exercise.py": "# coding: gbk\n# 座位\n".encode("gbk")})
    assert found["files"] == {"exercise.py": "# coding: utf-8\n# 座位\n"}


@pytest.mark.parametrize(
    ("files", "said"),
    [
        ({}, "no Python file"),
        ({"a.zip": b"PK"}, "cannot read a.zip: it is not a complete zip"),
        ({"exercise.py": LOG.encode()}, "belongs to lesson 21_log"),
        ({"exercise.py": f"{TEXT}\0".encode()}, "Save it with the UTF-8 encoding"),
        ({"exercise.py": f"{TEXT}côté = 1\n".encode("cp1252")}, "The encoding of exercise.py is not UTF-8"),
        ({"a/exercise.py": SOLVED.encode(), "b/exercise.py": SOLVED.encode() + b"# b"}, "several files"),
    ],
)
def test_what_cannot_be_opened_gets_its_cause(files, said):
    assert said in opened(files)["wrong"]


def test_a_newer_lesson_adds_its_exercise_but_a_deleted_one_waits_for_reset():
    files = {"exercise.py": "# mine\n" + TEXT[: TEXT.index("class BookingServer")]}
    newer = ask("update", files=files, known=["SendingCaller", "WaitingCaller"])
    assert newer["added"] == ["BookingServer"]
    assert ask("update", files=files, known=["BookingServer"]) == {"added": [], "text": files["exercise.py"]}
    for text in (newer["text"], ask("reset", files=files, exercise="BookingServer")["text"]):
        assert text.startswith("# mine\n")
        assert "class BookingServer" in text
