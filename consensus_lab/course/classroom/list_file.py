"""Turns the file of a class list into a table, whether a program has saved it or a teacher has typed it.

Where a file can be read in more than one way, we either tell the teacher how we have read it, or refuse it.
"""

import codecs
import csv
import io
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from consensus_lab.course.classroom.cells import letters
from consensus_lab.course.classroom.headings import fields_in, fields_of, without_synonyms
from consensus_lab.course.classroom.summary_rows import is_remark
from consensus_lab.course.classroom.worksheet import Worksheet
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.decoding import decode, encoding_of, line_of_error
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import cleaned, read_whole

Rows = list[list[str]]

MAX_FILE_BYTES = 5_000_000
MAX_TITLE_ROWS = 10
"""The headings are looked for in this many rows, because a title may stand above them."""
MAX_QUOTED_LENGTH = 60
SEPARATORS = ",;\t|"
WIDE_SEPARATORS = "，；、｜"
"""What a Chinese input method types instead."""
ANY_SEPARATOR = re.compile(f"[{SEPARATORS}{WIDE_SEPARATORS}]")
WIDE_GAP = re.compile(r"\s{2,}")
MAX_WORDS_OF_HEADING = 3
MAX_HEADINGS_LENGTH = 500
ID_OR_EMAIL = re.compile(r"[\d@]")

NO_TEXT = '{path} is a workbook, or another file that is not text: save it as "CSV UTF-8"'
NOT_UTF8 = (
    'cannot read {path}: line {line} is not valid UTF-8. Save it as "CSV UTF-8", or name its encoding, as in '
    "--encoding gbk"
)
NOT_AS_NAMED = 'cannot read {path}: line {line} is not valid {encoding}. Save it as "CSV UTF-8", or correct --encoding'
SEEMS_UTF8 = '{path} seems to be in UTF-8, and not in {encoding}. Leave out --encoding, or save it as "CSV UTF-8"'
NO_HEADING = '{path} has no column heading such as Name, so each line was read as one name, beginning with "{name}".'
NEEDS_HEADINGS = (
    '{path} needs a column heading such as Name, because the row "{row}" could be one name or several columns. Add a '
    "first line with a heading for each column"
)
SPLIT_AT_SPACES = "{path} was split into columns at its spaces: {cells}"
UNCLEAR_ROW = (
    'the row "{row}" in {path} does not fit the headings "{headings}". Separate the columns with commas, and put a '
    "name that contains a comma in quotes"
)
JOINED_NAME = 'In {path}, names such as "{name}" were read as a last name followed by a first name.'
EXTRA_CELLS = 'In {path}, cells without a heading were ignored, such as "{cell}" in the row "{row}".'


def read_table(path: Path, tell: Callable[[str], object] = lambda sentence: None, encoding: str = "") -> Rows:
    """Return the row of headings and the rows below it, without any repetition of the headings. Raises BadInput.

    `tell` is called with a sentence for each guess that the teacher should check. `encoding` is that of --encoding.
    """
    text = _read_text(path, encoding)
    readings = list(_readings(text))
    for headings, *rows in readings:
        if Worksheet.of(headings, rows):  # Moodle has written it, so there is nothing to repair.
            return [headings, *(row for row in rows if row != headings)]

    no_table: Rows = [[]]  # no headings and no rows
    headings, *rows = max(readings, key=lambda table: _rank(table[0]), default=no_table)
    lines = [line.strip() for line in text.split("\n") if line.strip()]
    if not fields_in(headings):  # At best we have found a word such as "Students", which may be only a title.
        table = _table_with_spaces(path, lines, tell)
        if table:
            return table
    if fields_in(without_synonyms(headings)):
        return _TypedList(path, headings, tell).repaired([row for row in rows if row != headings])

    # Without a known heading, the only unambiguous text is one with a single column, which must then hold the names.
    if not lines or '"' in text:
        return no_table
    for line in lines:
        if ANY_SEPARATOR.search(line):
            raise BadInput(tr(NEEDS_HEADINGS, path=path, row=line[:MAX_QUOTED_LENGTH]))
    tell(tr(NO_HEADING, path=path, name=lines[0][:MAX_QUOTED_LENGTH]))
    return [["name"], *([line] for line in lines)]


def _read_text(path: Path, encoding: str) -> str:
    """Read a class list in UTF-8 or UTF-16, or in the `encoding` that the teacher has named. Raises BadInput."""
    data = read_whole(path, MAX_FILE_BYTES)
    if encoding_of(data) != "utf-8" or (encoding and codecs.lookup(encoding).name.startswith("utf-8")):
        encoding = ""  # A byte order mark overrules the option, so a command still works after "Save as CSV UTF-8".
    if "\0" in data.decode(encoding or encoding_of(data), "replace"):
        raise BadInput(tr(NO_TEXT, path=path))
    # Most texts in UTF-8 are valid in an older encoding too, where all their names would be garbled.
    if encoding and not data.isascii() and decode(data, "ignore").encode() == data:
        raise BadInput(tr(SEEMS_UTF8, path=path, encoding=encoding))
    try:
        return cleaned(data.decode(encoding) if encoding else decode(data))
    except UnicodeDecodeError as error:
        sentence = NOT_AS_NAMED if encoding else NOT_UTF8
        raise BadInput(tr(sentence, path=path, line=line_of_error(error), encoding=encoding)) from None


def _readings(text: str) -> Iterator[Rows]:
    """Yield the table for each possible separator, and for each row that may have the headings."""
    csv.field_size_limit(max(csv.field_size_limit(), MAX_FILE_BYTES))  # a worksheet has each online text in one cell
    texts_and_separators = [(text, separator) for separator in SEPARATORS]
    with_commas = re.sub(f"[{WIDE_SEPARATORS}]", ",", text)
    if with_commas != text:
        texts_and_separators.append((with_commas, ","))
    for csv_text, separator in texts_and_separators:
        try:
            rows = list(csv.reader(io.StringIO(csv_text), delimiter=separator, skipinitialspace=True, strict=True))
        except csv.Error:
            continue
        for heading_row in range(min(len(rows), MAX_TITLE_ROWS)):
            yield rows[heading_row:]


def _rank(row: list[str]) -> tuple[int, int]:
    """Say how much a row looks like the headings. A title such as "Students" ranks below the heading "Name"."""
    return len(fields_in(without_synonyms(row))), len(fields_in(row))


def _table_with_spaces(path: Path, lines: list[str], tell: Callable[[str], object]) -> Rows | None:
    """Read a list whose columns are separated by spaces. None if no line has such headings. Raises BadInput."""
    for position, line in enumerate(lines[:MAX_TITLE_ROWS]):
        if len(line) > MAX_HEADINGS_LENGTH or ANY_SEPARATOR.search(line):
            continue
        headings = _headings_between_spaces(line)
        if len(headings) > 1 and len(fields_in(without_synonyms(headings))) > 1:
            lines_below = [other for other in lines[position + 1 :] if other != line]
            return _TypedList(path, headings, tell).split_at_spaces(lines_below)
    return None


def _headings_between_spaces(line: str) -> list[str]:
    """Split a line into headings, some of which may have several words: "Student ID Name" has two."""
    words = line.split()
    headings = []
    start = 0
    while start < len(words):
        ends = range(start + MAX_WORDS_OF_HEADING, start, -1)  # the longest heading is tried first
        end = next((end for end in ends if fields_of(" ".join(words[start:end]))), start + 1)
        headings.append(" ".join(words[start:end]))
        start = end
    return headings


@dataclass(frozen=True)
class _TypedList:
    """Fits the rows of a list to its headings. A spreadsheet always writes rows that fit, but a person may not."""

    path: Path
    headings: list[str]  # as the file spells them
    tell: Callable[[str], object]

    @cached_property
    def _name_column(self) -> int | None:
        """The column with the whole name. None if there is none, or if the list has a column for half of the name."""
        standard = without_synonyms(self.headings)
        if fields_in(standard) & {"first", "last"}:
            return None
        return next((column for column, heading in enumerate(standard) if "name" in fields_in([heading])), None)

    def _holds_id_or_email(self, column: int) -> bool:
        return column < len(self.headings) and bool(fields_of(self.headings[column]) & {"id", "email"})

    def _refusal(self, row: str) -> BadInput:
        headings = ", ".join(self.headings)[:MAX_QUOTED_LENGTH]
        return BadInput(tr(UNCLEAR_ROW, row=row[:MAX_QUOTED_LENGTH], path=self.path, headings=headings))

    # -- a list with separators --

    def repaired(self, rows: Rows) -> Rows:
        """Return the table with standard headings, and with rows that fit them. Raises BadInput."""
        rows = [self._split_again(row) for row in rows]
        rows = self._with_joined_names(rows)
        last_heading = max(column for column, heading in enumerate(self.headings) if heading.strip())
        for row in rows:
            extra_cells = [cell for cell in row[last_heading + 1 :] if letters(cell)]
            if extra_cells:
                cell = extra_cells[0][:MAX_QUOTED_LENGTH]
                self.tell(tr(EXTRA_CELLS, path=self.path, cell=cell, row=", ".join(row)[:MAX_QUOTED_LENGTH]))
                break
        return [without_synonyms(self.headings), *rows]

    def _split_again(self, row: list[str]) -> list[str]:
        """Split a row with too few cells, in case it was typed with another separator than the headings."""
        if not 0 < len(row) < len(self.headings) or is_remark(row[0]):
            return row
        cells = [part.strip() for cell in row for part in ANY_SEPARATOR.split(cell)]
        # An ASCII comma in a cell is usually part of a name, as in "Lovelace, Ada".
        splits_a_name = any("," in cell for cell in row) and not ID_OR_EMAIL.search("".join(row))
        if len(cells) == len(self.headings) and not splits_a_name and not self._has_implausible_id(cells):
            return cells
        if len(row) == 1 and ID_OR_EMAIL.search(row[0]):
            return self._cells_between_spaces(row[0]) or row
        return row

    def _with_joined_names(self, rows: Rows) -> Rows:
        """Restore each name such as "Lovelace, Ada" that has fallen into two cells, because it was not in quotes."""
        column = self._name_column
        if column is None:
            return rows
        suspects = [row for row in rows if self._may_have_split_name(row, column)]
        # "Ada Lovelace, Absent" looks the same as "van Rossum, Guido". But a single word is hardly a whole name, and
        # neither is a text whose ID has moved one column to the right.
        evidence = [row for row in suspects if len(row[column].split()) == 1 or self._holds_id_or_email(column + 1)]
        if not evidence:
            return rows
        is_last_column = column == len(self.headings) - 1
        if not is_last_column and not self._holds_id_or_email(column + 1):
            raise self._refusal(", ".join(evidence[0]))  # the extra cell might just as well be the last one

        self.tell(tr(JOINED_NAME, path=self.path, name=_joined(evidence[0], column)[column]))
        return [_joined(row, column) if self._may_have_split_name(row, column) else row for row in rows]

    def _may_have_split_name(self, row: list[str], column: int) -> bool:
        if len(row) <= len(self.headings):
            return False
        last_name, first_name, *rest = row[column:]
        if self._holds_id_or_email(column + 1) and not ID_OR_EMAIL.search(rest[0]):
            return False
        if column + 1 < len(self.headings) and not row[-1].strip():
            return False  # The row merely ends with a separator.
        return _may_be_half_a_name(last_name) and _may_be_half_a_name(first_name)

    # -- a list with spaces --

    def split_at_spaces(self, lines: list[str]) -> Rows:
        """Return the table of a list whose columns are separated by spaces. Raises BadInput."""
        rows = []
        for line in lines:
            row = [line] if is_remark(line) or not letters(line) else self._cells_between_spaces(line)
            if row is None:
                raise self._refusal(line)
            rows.append(row)
        if rows:
            cells = [f'{heading} "{cell}"' for heading, cell in zip(self.headings, rows[0], strict=False)]
            self.tell(tr(SPLIT_AT_SPACES, path=self.path, cells=", ".join(cells)))
        return [without_synonyms(self.headings), *rows]

    def _cells_between_spaces(self, line: str) -> list[str] | None:
        """Split a line into one cell for each heading. None if it is not clear where the cells end."""
        cells = WIDE_GAP.split(line.strip())
        if len(cells) != len(self.headings):
            cells = line.split()
        extra_words = len(cells) - len(self.headings)
        column = self._name_column
        if extra_words > 0 and column is not None:
            # They belong to the name, provided that it ends where the line ends, or where an ID or an address begins.
            end = column + extra_words + 1
            name = " ".join(cells[column:end])
            has_clear_start = column == 0 or ID_OR_EMAIL.search(cells[column - 1])
            has_clear_end = end == len(cells) or self._holds_id_or_email(column + 1)
            if has_clear_start and has_clear_end and not ID_OR_EMAIL.search(name):
                cells[column:end] = [name]
        if len(cells) != len(self.headings) or self._has_implausible_id(cells):
            return None
        return cells

    def _has_implausible_id(self, cells: list[str]) -> bool:
        """Whether a word without a digit or an @ has ended up under the heading of an ID or an email address."""
        return any(
            self._holds_id_or_email(column) and not ID_OR_EMAIL.search(cell) for column, cell in enumerate(cells)
        )


def _may_be_half_a_name(cell: str) -> bool:
    """Whether a cell has a word with a capital, and no digit. A Chinese name is never written with a comma."""
    return any(character.isupper() for character in cell) and not ID_OR_EMAIL.search(cell) and not is_remark(cell)


def _joined(row: list[str], column: int) -> list[str]:
    """Join the cell in this column with the next one."""
    name = f"{row[column].strip()}, {row[column + 1].strip()}"
    return [*row[:column], name, *row[column + 2 :]]
