"""``python -m consensus_lab.site OUTDIR``: build the course site into a folder outside the repository."""

from __future__ import annotations

import argparse
import sys
from functools import partial
from pathlib import Path

from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.handing_out import notes_on
from consensus_lab.grading.lessons import lessons
from consensus_lab.language.bad_input import BadInput
from consensus_lab.site.build import build
from consensus_lab.site.handouts import own_lessons
from consensus_lab.site.publishing.contents import Addresses
from consensus_lab.site.publishing.repository import known_address


def main(arguments: list[str]) -> int:
    """Build the site. Return the exit code 0, or print what is wrong and return 2."""
    parsed = options().parse_args(arguments)
    only = parsed.only
    if only and parsed.book:
        only = (*only, "glossary", "reading")  # The book's glossary and bibliography are made from these pages.
    try:
        addresses = Addresses(parsed.url, parsed.edit, parsed.repository or known_address())
        teachers_lessons = own_lessons(parsed.lesson)
        missing_parts = build(
            Path(parsed.folder),
            addresses=addresses,
            only=only,
            lectures=parsed.lecture,
            own=teachers_lessons,
            book=parsed.book,
            say=partial(print, flush=True),
        )
    except (BadInput, OSError) as error:
        print(f"The site was not built: {error}", file=sys.stderr)
        return ExitCode.BAD_INPUT
    for sentence in (*missing_parts, *notes_on(lessons())):
        print(f"Note: {sentence}", file=sys.stderr)
    return ExitCode.BAD_INPUT if missing_parts and parsed.whole else ExitCode.SUCCESS  # --whole demands every part


def options() -> argparse.ArgumentParser:
    """Return the parser for the command's arguments."""
    usage = "python -m consensus_lab.site OUTDIR [OPTIONS]"
    parser = argparse.ArgumentParser(usage=usage, description="Build the course site.", allow_abbrev=False)
    add = parser.add_argument
    add(
        "folder",
        metavar="OUTDIR",
        help="a folder outside the repository that is new, is empty, or holds an older build",
    )
    published = "where the site will be published, such as https://example.org/course/"
    add("--url", default="", metavar="ADDRESS", help=f"{published}; the sitemap and the 404 page need it")
    edited = "where files are edited, such as https://example.org/consensus_lab/edit/main/"
    add("--edit", default="", metavar="ADDRESS", help=f"{edited}; each page then links to its source")
    add(
        "--repository",
        default="",
        metavar="ADDRESS",
        help="address for the install commands (default: where this package came from)",
    )
    add(
        "--lesson",
        action="append",
        type=Path,
        default=[],
        metavar="FOLDER",
        help="add a lesson of your own; may be repeated",
    )
    add(
        "--book",
        action="store_true",
        help="also print book.pdf, with all chapters or the ones given to --only; needs Chromium",
    )
    add("--lecture", action="append", default=[], metavar="FILE", help="add a lecture of your own; may be repeated")
    add("--whole", action="store_true", help="fail if part of the site is missing, such as Python for the browser")
    add(
        "--only", nargs="+", default=(), metavar="PAGE", help="build a quick preview of only these pages, such as paxos"
    )
    return parser


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
