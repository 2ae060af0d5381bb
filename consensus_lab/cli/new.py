"""``consensus-lab new``: write the first files of a new protocol, lesson, project or lecture."""

from __future__ import annotations

import keyword
import os
import re
import sys
from collections.abc import Mapping
from pathlib import Path

import click

from consensus_lab.board.lectures.reading import in_present_format, load_lecture
from consensus_lab.board.lectures.runs import runs_of
from consensus_lab.cli import verb_group
from consensus_lab.grading.lessons import FILES, is_secret
from consensus_lab.grading.workbook import writing
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.catalogue import protocols
from consensus_lab.scenarios.releases import current_release
from consensus_lab.scenarios.user_files import BadInput

TEMPLATES = Path(__file__).parent / "templates"
TO_EDIT = {
    "{}.py": "the operations, and the model that says what they mean",
    "solution.py": "your own solution; students do not get it",
    "test_exercise.py": "the stages: their servers, faults and points",
    "wrong_answers.py": "known bugs, each with the stage that must refute it",
    "exercise.py": "the almost empty file that students begin with",
    "README.md": "the handout: interface, promises and stages",
    "hints.md": "hints under the name of each stage",
}


@verb_group(*(f"new {kind} my-raft" for kind in ("protocol", "lesson", "project")))
def command() -> None:
    """Write the first files of a protocol, a lesson, a project or a lecture of your own."""


@command.subcommand("Write a small protocol into a new folder.", "new protocol my-raft", "run my_raft/my_raft.py")
@click.argument("name")
def protocol(name: str) -> None:
    """Write a small protocol into the new folder NAME.

    It has a file with messages and rules, a story and tests. It runs, and can be stepped through and checked.

    Exit code 0: success. 2: the name cannot be used, or the folder exists.
    """
    title, module = names_of(name)
    folder = Path(module)
    texts = {f"{module}.py": "protocol.py.txt", "story.txt": "story.txt", f"test_{module}.py": "test_protocol.py.txt"}
    names = {"my_protocol": module, "my-protocol": title}
    create(folder, {file: filled(f"protocol/{template}", names) for file, template in texts.items()})
    click.echo(f"{folder} has {', '.join(texts)}.")
    say_next(f"run {folder}/{module}.py", f"play {folder}/{module}.py", f"check {folder}/{module}.py --crashes 1")
    if title in protocols():
        click.echo(f"\nAlways name the file: '{title}' alone means the protocol of the course, and not yours.")


@command.subcommand("Write a small lesson into a new folder.", "new lesson my-raft", "lesson check 01_my_raft")
@click.argument("name")
def lesson(name: str) -> None:
    """Write a small lesson into a new folder with the next free number: 01_NAME, or 02_NAME if there is a lesson 01.

    It has a README, two exercises with tests, hints and solutions, and the protocol that they are about. It can be used
    as it is. Change it into a lesson of your own.

    Exit code 0: success. 2: the name cannot be used, or the folder exists.
    """
    folder, files = create_numbered(name, "lesson", {"my_protocol.py": "protocol/protocol.py.txt"})
    click.echo(f"{folder} has {', '.join(files)}.")
    say_next(f"lesson check {folder}", f"grade {folder}", f"learn start {folder} STUDENT")


@command.subcommand("Write a project with stages into a new folder.", "new project tickets", "lesson check 01_tickets")
@click.argument("name")
def project(name: str) -> None:
    """Write a project into a new folder with the next free number, such as 01_NAME.

    In a project a student writes a whole service from an almost empty file, and passes stages that judge it from
    outside. This one is a ticket dispenser, with four stages, hints, a solution and known bugs. It can be used as it
    is. Change it into a service of your own.

    Exit code 0: success. 2: the name cannot be used, or the folder exists.
    """
    module = names_of(name, "project")[1]
    folder, _ = create_numbered(name, "project", {})
    click.echo(f"{folder} is a project about a ticket dispenser. For a service of your own, edit in this order:\n")
    width = max(len(file.format(module)) for file in TO_EDIT)
    for file, what in TO_EDIT.items():
        click.echo(f"  {file.format(module):<{width}}  {what}")
    say_next(f"lesson check {folder}", f"grade {folder}", f"learn start {folder} STUDENT")


@command.subcommand(
    "Write a lecture into a new file.", "new lecture monday", "new lecture tuesday --from lecture/paxos-1"
)
@click.argument("name")
@click.option("--from", "model", metavar="LECTURE", help="Begin with a copy of this lecture.")
def lecture(name: str, model: str | None) -> None:
    """Write the file NAME.lecture, with one slide of each kind.

    Exit code 0: success. 2: the name cannot be used, or the file exists.
    """
    title = name.strip().removesuffix(".lecture")
    if not re.fullmatch(r"\w[\w -]{0,59}", title):
        raise BadInput(tr("a lecture's name has up to 60 letters, digits, blanks and '-'"))
    text = copy_of_lecture(model) if model else filled("lecture.txt", {"My lecture": title})
    path = Path(f"{title.replace(' ', '-')}.lecture")
    with writing(path), path.open("x", encoding="utf-8") as file:
        file.write(text)
    click.echo(tr("Edit {path} in any text editor. These commands play it, and print its notes:", path=path))
    click.echo(f"\n  consensus-lab play {path}\n  consensus-lab play {path} --notes")


def copy_of_lecture(name: str) -> str:
    """The text of a lecture. The copy names its release, even if the original is too old for that."""
    original = load_lecture(name)
    if not original.release:
        runs_of(original)  # finds out whose stories fit it
    if original.warning:
        click.echo(original.warning, err=True)
    return in_present_format(original)


def create_numbered(name: str, kind: str, more: Mapping[str, str]) -> tuple[Path, list[str]]:
    """Write all templates of a kind, and `more`, into a folder with the next free number. Raises BadInput."""
    title, module = names_of(name, kind)
    number = 1 + max((int(path.name[:2]) for path in Path().glob("[0-9][0-9]_*")), default=0)
    folder = Path(f"{number:02}_{module}")
    own = {path.name.removesuffix(".txt"): f"{kind}/{path.name}" for path in sorted((TEMPLATES / kind).iterdir())}
    if is_secret(f"{module}.py") or f"{module}.py" in FILES:
        raise BadInput(f"a {kind} has a file {module}.py of its own: choose another name")
    words = {"01_my_protocol": folder.name, "my_protocol": module, "my-protocol": title, "My protocol": name.strip()}
    texts = {file.replace("my_protocol", module): filled(each, words) for file, each in {**own, **more}.items()}
    create(folder, texts)
    return folder, list(texts)


def say_next(*commands: str) -> None:
    click.echo("\n".join(["\nNext:\n", *(f"  consensus-lab {words}" for words in commands)]))


def filled(template: str, words: Mapping[str, str]) -> str:
    """The text of a template with these words replaced."""
    text = (TEMPLATES / template).read_text("utf-8").replace("THIS_RELEASE", current_release())
    for word, own in words.items():
        text = text.replace(word, own)
    return text


def names_of(name: str, kind: str = "protocol") -> tuple[str, str]:
    """``My Raft`` as the name of a protocol, my-raft, and of a module, my_raft. Raises BadInput."""
    module = re.sub(r"[\s-]+", "_", name.strip()).lower()
    if not module.isidentifier() or not module.isascii():
        raise BadInput(f"a {kind}'s name has letters, digits and '-', and begins with a letter; not {name!r}")
    if keyword.iskeyword(module) or module in sys.stdlib_module_names:
        raise BadInput(f"{module!r} is a word or a module of Python: choose another name")
    return module.replace("_", "-"), module


def create(folder: Path, texts: dict[str, str]) -> None:
    """Write these files into a new folder. Raises BadInput if the folder exists or cannot be written."""
    if os.path.lexists(folder):
        raise BadInput(f"{folder} exists already: choose another name")
    with writing(folder):
        folder.mkdir()
        for name, text in texts.items():
            (folder / name).write_text(text, encoding="utf-8")
