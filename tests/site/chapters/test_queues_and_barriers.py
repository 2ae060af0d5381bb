"""The chapter on queues and barriers says what the recipes do."""

import pytest

from consensus_lab.zookeeper.teaching.widgets.recipes import TIMES, consumers, sent_in
from tests.site.chapters.recipe_pages import LANGUAGES, assert_says, printed_by_example, text_of

PAGE = "queues-and-barriers"


@pytest.mark.parametrize("language", LANGUAGES)
def test_the_table_of_crashes_has_the_bills_of_the_runs(language):
    rows = [line.split("|")[2:4] for line in text_of(PAGE, language).splitlines() if line.startswith("|")][2:5]
    said = [[int(cell.strip(" *")[0]) for cell in row] for row in rows]
    crashes = ("never", "before", "after")
    assert said == [[sent_in(consumers(marks, crash)[TIMES[-1]]) for marks in (False, True)] for crash in crashes]


@pytest.mark.long
@pytest.mark.parametrize("language", LANGUAGES)
def test_the_example_prints_what_it_says(language, tmp_path, capsys):
    (line,) = printed_by_example(PAGE, language, tmp_path, capsys)
    assert_says(PAGE, f"sum(books.values())) # {line}")
