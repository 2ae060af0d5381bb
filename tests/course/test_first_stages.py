"""A project opens with what its first stage needs, and each passed stage leads to the next one's section."""

from consensus_lab.grading.lessons import find_lesson, recognized
from consensus_lab.grading.workbook import start


def test_a_copy_with_the_earlier_title_of_project_23_is_recognized(tmp_path):
    book = start(find_lesson("own-zookeeper"), tmp_path)
    book.exercise.write_text("", "utf-8")
    (tmp_path / "README.md").write_text("# Project: your own ZooKeeper\n", "utf-8")
    assert recognized(book.exercise) == "23_own_zookeeper"
