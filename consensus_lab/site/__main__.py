"""``python -m consensus_lab.site OUTDIR``: build the course site into a folder outside the repository."""

import argparse
import sys
from functools import partial
from pathlib import Path

from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.authoring.readiness import require_ready
from consensus_lab.grading.lessons import lessons
from consensus_lab.language.bad_input import BadInput
from consensus_lab.site.build import build, notes_on_lessons, require_tools
from consensus_lab.site.handouts import own_lessons
from consensus_lab.site.publishing.contents import Addresses, Contents
from consensus_lab.site.publishing.repository import known_address
from consensus_lab.site.sources import SOURCES
from consensus_lab.site.workbench.own_solutions import OPTION, lessons_to_publish


def main(arguments: list[str]) -> int:
    """Build the site. Return the exit code 0, or print what is wrong and return 2."""
    parsed = options().parse_args(arguments)
    only = parsed.only
    if only and parsed.book:
        only = (*only, "glossary", "reading")  # The book's glossary and bibliography are made from these pages.
    try:
        addresses = Addresses(parsed.url, parsed.edit, parsed.repository or known_address())
        require_tools(SOURCES)
        teachers_lessons = own_lessons(parsed.lesson)
        published = lessons_to_publish(parsed.publish_solutions, teachers_lessons, SOURCES)
        require_ready([*lessons(), *teachers_lessons])
        notes = notes_on_lessons(Contents(lessons=tuple(parsed.lesson), published=published))
        missing_parts = build(
            Path(parsed.folder),
            addresses=addresses,
            only=only,
            lectures=parsed.lecture,
            own=teachers_lessons,
            book=parsed.book,
            say=partial(print, flush=True),
            published=published,
            whole=parsed.whole,
        )
    except (BadInput, OSError) as error:
        print(f"The site was not built: {error}", file=sys.stderr)
        return ExitCode.BAD_INPUT
    except KeyboardInterrupt:
        print("The build was interrupted.", file=sys.stderr)
        return ExitCode.INTERRUPTED
    for sentence in (*missing_parts, *notes):
        print(f"Note: {sentence}", file=sys.stderr)
    return ExitCode.SUCCESS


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
    add("--url", default="", metavar="ADDRESS", help=f"{published}; the sitemap needs it")
    edited = "where files are edited, such as https://example.org/consensus_lab/edit/main/"
    add("--edit", default="", metavar="ADDRESS", help=f"{edited}; each page then links to its source")
    add(
        "--repository",
        default="",
        metavar="ADDRESS",
        help="address for the install commands (default: where this package came from)",
    )
    repeated = "may be repeated"
    add("--lesson", action="append", type=Path, default=[], metavar="FOLDER", help=f"add your own lesson; {repeated}")
    withheld = "publish your own solutions to this lesson, which are otherwise withheld"
    add(OPTION, action="append", default=[], metavar="LESSON", help=f"{withheld}; {repeated}")
    add(
        "--book",
        action="store_true",
        help="also print book.pdf, with all chapters or the ones given to --only; needs Chromium",
    )
    add("--lecture", action="append", default=[], metavar="FILE", help=f"add your own lecture; {repeated}")
    add("--whole", action="store_true", help="fail if part of the site is missing, such as Python for the browser")
    add(
        "--only", nargs="+", default=(), metavar="PAGE", help="build a quick preview of only these pages, such as paxos"
    )
    return parser


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
