"""Tells a row such as "Total" at the end of a class list from a student. In doubt, the row is a student's."""

from __future__ import annotations

import re
from dataclasses import dataclass

from consensus_lab.sweep.cells import letters, words

LABELS = words(
    "Total, Totals, Grand total, Subtotal, Class total, Total students, Total number of students, Number of students, "
    "Total count, Average, Averages, Class average, Overall average, Avg, Median, Minimum, Maximum, Summary, "
    "Standard deviation, Gesamt, Gesamtergebnis, Gesamtsumme, Insgesamt, Summe, Anzahl, Durchschnitt, Mittelwert, "
    "Total général, Moyenne, Totale, Totales, Promedio, Totaal, Gemiddelde, Totalt, Итого, Всего, Среднее, "
    "合计, 总计, 小计, 共计, 总数, 总分, 汇总, 人数, 总人数, 合计人数, "
    "平均, 平均分, 平均值, 平均成绩, 最高分, 最低分, 共, 合計, 總計, 小計, 総計, 합계, 평균"
)
RARE_NAMES = words("Sum, Mean, Count, Overall, Summa, Suma, Somme, Media")
COMMON_NAMES = words("Max, Min")
"""Labels that are also people's names, so they need more evidence."""
QUANTITY = re.compile(r"\d[\d.,\s]*(人|名学生|名|students?)?", re.IGNORECASE)


@dataclass(frozen=True)
class ListedRow:
    """A row of a class list, and what it says of its student if it has one."""

    cells: list[str]
    name: str
    number: str  # the ID, or else the number that Moodle or Canvas has given
    other_details: tuple[str, ...]  # such as the email address

    def label(self, students_above: list[ListedRow], follows_a_summary: bool) -> str:
        """The label of this row if it sums up the students above it, and otherwise an empty text."""
        labels = (cell for cell in (self.name, *self.cells) if _word(cell) in LABELS | RARE_NAMES | COMMON_NAMES)
        label = next(labels, "").strip()
        word = _word(label)
        if not label or any(
            _word(detail) not in ("", word) for detail in (self.name, self.number, *self.other_details)
        ):
            return ""
        if self._has_an_id_like(students_above):
            return ""
        if word in LABELS or follows_a_summary or ":" in label or "：" in label:
            return label
        others_have_details = bool(students_above) and all(row._has_details for row in students_above)
        return label if word in RARE_NAMES and others_have_details and not self._has_details else ""

    @property
    def _has_details(self) -> bool:
        return any((self.number, *self.other_details))

    def _has_an_id_like(self, students_above: list[ListedRow]) -> bool:
        """A number in the column of IDs may also be the count of the students, or the sum of their IDs."""
        if not self.number.isdecimal():
            return False
        ids = [row.number for row in students_above if row.number.isdecimal()]
        if ids and len(self.number) < min(map(len, ids)):
            return False
        number, others = float(self.number), list(map(float, ids))
        is_next_in_line = bool(others) and number == max(others) + 1
        return is_next_in_line or number not in (len(students_above), sum(others))


def summary_rows(rows: list[ListedRow]) -> dict[int, str]:
    """The position and the label of each row such as "Total" that comes after the last student."""
    students: list[ListedRow] = []
    labels: dict[int, str] = {}
    for position, row in enumerate(rows):
        if label := row.label(students, follows_a_summary=bool(labels)):
            labels[position] = label
        elif letters(row.name):
            students.append(row)
            labels.clear()
    return labels


def _word(text: str) -> str:
    """``total`` for ``Total: 25 students``."""
    return letters(QUANTITY.sub("", text))
