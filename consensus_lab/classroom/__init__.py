"""Reads and writes the files that a teacher exchanges with Moodle or Canvas: class lists, submissions and marks.

- `submissions` finds the students' files in folders or in a download.
- `list_file` turns a class list into a table, with the help of `cells` and `headings`.
- `worksheet` recognizes Moodle's grading worksheet in any language.
- `class_list` reads the students in the table, without the `summary_rows`, and matches submissions to them.
- `gradebook` writes the marks for the upload.
- `autograder` grades one submission on Gradescope.

The package `sweep` grades the submissions in parallel.
"""

from typing import Any

Row = dict[str, Any]
"""What is known about one submission, such as its student and its points, as a JSON object."""
