"""Reads and writes the files that a teacher exchanges with Moodle or Canvas: class lists, submissions and marks.

Begin with `class_list`. Here, it finds the student whom the name of an uploaded file means:

    >>> from consensus_lab.course.classroom.class_list import mention_in, student_of
    >>> headings = ["Name", "Student ID"]
    >>> rows = [["Ann", "2027001"], ["Bob", "2027002"]]
    >>> students = [student_of(headings, row) for row in rows]
    >>> mention_in("paxos_2027002_final", students).student.name
    'Bob'

- `downloads` sorts a download by its uploaders, `ownership` decides whose each file is, and `submissions` lists them.
- `list_file` turns a class list into a table, with the help of `cells` and `headings`.
- `worksheet` recognizes Moodle's grading worksheet in any language.
- `class_list` reads the students in the table, without the `summary_rows`, and matches submissions to them.
- `gradebook` writes the marks for the upload, and `feedback_archive` packs the students' reports for it.
- `autograder` grades one submission on Gradescope.

The package `sweep` grades the submissions in parallel.
"""

from typing import Any

Row = dict[str, Any]
"""What is known about one submission, such as its student and its points, as a JSON object."""
