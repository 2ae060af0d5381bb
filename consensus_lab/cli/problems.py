"""``consensus-lab problems``: sheets, and their keys in a folder of their own."""

import os
import re
import secrets
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import click

from consensus_lab.cli import verb
from consensus_lab.cli.arguments import PATH, write
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.grading.workbook import writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.problems.catalogue import Kind, all_kinds, kinds_by_chapter, kinds_of, name_of, sheet
from consensus_lab.problems.formats import article, filled, markdown, moodle_question, page, stamp
from consensus_lab.problems.problem import EDITION
from consensus_lab.sweep.class_list import Student, read_class_list


@verb("problems paxos who-wins --count 6", "problems --list")
@click.argument("names", nargs=-1, metavar="[CHAPTER|KIND]...")
@click.option("--seed", help="Keep it secret: it gives the same problems again.  [default: a new one]")
@click.option(
    "--edition",
    type=click.IntRange(1, EDITION),
    help=f"How a seed becomes a sheet; 1 gives the sheets of release 0.4.0.  [default: {EDITION}]",
)
@click.option("--count", type=click.IntRange(1, 200), help="Problems on a sheet.  [default: one of each kind]")
@click.option("--class", "roll", type=PATH, metavar="FILE", help="A class list as CSV: a sheet for each student.")
@click.option("--out", type=PATH, default="problems", metavar="FOLDER", show_default=True, help="Where to write.")
@click.option("--list", "lists", is_flag=True, help="List the kinds with their chapters.")
def command(
    names: tuple[str, ...], seed: str, edition: int | None, count: int | None, roll: Path | None, out: Path, lists: bool
) -> None:
    """Write a sheet of new problems on these chapters, or of these kinds, and a separate key.

    FILE.py stands for the kinds that a protocol of your own declares.

    Both come as Markdown and as a page to print. The key also has a quiz for Moodle, and each problem's run for 'play'.
    """
    may_be_old = bool(seed) and not edition
    seed, edition = _as_typed(seed or secrets.token_hex(6)), edition or EDITION
    kinds = kinds_of(names, edition)
    if lists:
        width = 2 + max((len(name_of(kind)) for kind in kinds), default=0)
        for kind in (each for each in dict.fromkeys([*all_kinds().values(), *kinds]) if each in kinds):
            chapters = ", ".join(chapter for chapter, served in kinds_by_chapter().items() if kind in served)
            click.echo(f"{name_of(kind):{width}}{tr(kind.__doc__ or '')}\n{'':{width}}({chapters})")
        return
    students = read_class_list(roll, lambda note: click.echo(note, err=True)) if roll else [Student("")]
    with writing(out):
        if (out / "sheets").exists() or (out / "key").exists():  # it may be the only key to sheets that are handed out
            raise BadInput(tr("{folder} has sheets or a key already. Name another folder with --out.", folder=out))
        (out / "key" / "runs").mkdir(parents=True)
        (out / "sheets").mkdir()
    for name, text in _files(kinds, count or len(kinds), seed, edition, students, _as_typed(out.resolve().name)):
        write(out / name, text)
    click.echo(tr("Hand out {sheets}. Keep {key}. Seed: {seed}", sheets=out / "sheets", key=out / "key", seed=seed))
    if may_be_old:
        said = (
            "These sheets are of edition {edition}. For those that release 0.4.0 made from this seed, add --edition 1."
        )
        click.echo(tr(said, edition=edition), err=True)


def _as_typed(word: str) -> str:
    """A word of the command line. An ASCII locale hands over the bytes of all other letters undecoded."""
    return word.encode(errors="surrogateescape").decode(errors="backslashreplace")


def _file_name(stem: str) -> str:
    """Where the locale cannot spell a student's name in a file's name, its letters are numbered: ë becomes u00eb."""
    try:
        os.fsencode(stem)
    except UnicodeEncodeError:
        return "".join(letter if letter.isascii() else f"u{ord(letter):04x}" for letter in stem)[-150:]
    return stem


def _who(student: Student, edition: int) -> str:
    """A sheet's seed depends on this text, so it stays as it was released.

    Release 0.4.0 took a spreadsheet's ID 17.0 as it was written. Up to 0.5.0, a worksheet was read by headings alone.
    """
    student = student.by_headings or student
    own_id = student.written_id if edition == 1 else student.id
    return " ".join(f"{own_id if student.name == student.id else student.name} {own_id or student.email}".split())


def _files(
    kinds: list[Kind], count: int, seed: str, edition: int, students: list[Student], quiz: str
) -> Iterator[tuple[str, str]]:
    """Paths and texts. A student's seed comes from name and id, so adding one to the list changes no other sheet."""
    stems, seen, articles, questions = Counter(["all"]), set[int](), [], []
    about = tr("Seed: {seed}. Run the commands in the folder of this key.", seed=seed)
    with ProgressLine(len(students)) as progress:
        for done, student in enumerate(students):
            progress.show("", done)
            who = _who(student, edition)
            stems[stem := "-".join(re.findall(r"[^\W_]+", who.casefold()))[:50] or "sheet"] += 1
            who, stem = (f"{who} ({stems[stem]})", f"{stem}_{stems[stem]}") if stems[stem] > 1 else (who, stem)
            problems, file = sheet(kinds, count, f"{seed}/{stem}", seen, edition), _file_name(stem)
            commands, code = [], stamp(problems, edition)
            for number, problem in enumerate(problems, 1):
                runs = [f"runs/{file}-{number:02}-{at}.txt" for at in range(1, len(problem.cases) + 1)]
                runs = runs or [f"runs/{file}-{number:02}.txt"]
                yield from ((f"key/{run}", part.script) for run, part in zip(runs, problem.parts, strict=True))
                commands.append([f"consensus-lab play {run}" for run in runs])
                questions.append(moodle_question(problem, f"{quiz}/{number:02} {problem.title}", runs[0]))
            handout = (tr("Problems"), [tr("Name: {name}", name=who or "_" * 32), code], problems, list[list[str]]())
            key = (f"{tr('Answer key')} {who}".strip(), [code, about], problems, commands)
            for folder, parts in (("sheets", handout), ("key", key)):
                yield f"{folder}/{file}.md", markdown(*parts)
                yield f"{folder}/{file}.html", page(parts[0], [article(*parts)])
            articles.append(article(*handout))
    yield "key/moodle.xml", filled("quiz.xml", questions="".join(questions))
    if len(students) > 1:
        yield "sheets/all.html", page(tr("Problems"), articles)
    if repeats := len(students) - len(seen):
        click.echo(tr("Sheets that repeat another: {count}. A higher --count avoids that.", count=repeats), err=True)
