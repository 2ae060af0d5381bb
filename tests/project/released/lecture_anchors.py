"""Adds the anchors of a release's lectures to `consensus_lab/migrations/lecture_anchors.txt`.

`make release` runs this file with the release on its path. It then prints that release's rows of the table.
"""

from collections import defaultdict
from html import unescape

from markdown.extensions.toc import slugify

from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.lectures.reading import load_lecture
from consensus_lab.board.lectures.runs import notes, runs_of
from consensus_lab.course.turns.slides import turns_in
from consensus_lab.language.catalogue import languages, speaking
from consensus_lab.site.lectures import quoted


def rows_of(name: str) -> list[str]:
    """A row has the lecture, a slide's number, and the slide's anchors in one language."""
    lecture = load_lecture(name)
    turns_in(lecture)  # This gives the slides of turns their headings.
    paragraphs = notes(lecture, runs_of(lecture), quoted)
    headings = [paragraph for paragraph in paragraphs if paragraph.startswith(("# ", "## "))]
    rows = []
    for position, heading in enumerate(headings):
        slide = max(position, 1)  # The first heading is the title of the page, which leads to the first slide.
        anchor = slugify(unescape(heading.lstrip("# ")), "-")
        rows.append(f"{name} {slide} {anchor}")
    return rows


def merged(table: str, new_rows: str) -> str:
    """The table with the anchors of these rows. If an anchor once led to another slide, its new meaning wins."""
    comments = [line for line in table.splitlines() if line.startswith("#")]
    old_rows = [line for line in table.splitlines() if not line.startswith("#")]
    slides_by_lecture: dict[str, dict[str, int]] = defaultdict(dict)
    for row in [*old_rows, *new_rows.splitlines()]:
        lecture, number, *anchors = row.split()
        slide_of = slides_by_lecture[lecture]
        for anchor in anchors:
            slide_of[anchor] = int(number)

    rows = []
    for lecture, slide_of in slides_by_lecture.items():
        for slide in sorted(set(slide_of.values())):
            anchors = [anchor for anchor in slide_of if slide_of[anchor] == slide]
            rows.append(" ".join([lecture, str(slide), *anchors]))
    return "\n".join([*comments, *rows]) + "\n"


if __name__ == "__main__":
    for language in languages():
        with speaking(language):
            for name in lecture_files():
                print("\n".join(rows_of(name)))
