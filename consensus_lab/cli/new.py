"""``consensus-lab new``: write the first files of a new protocol, lesson, project or lecture."""

import keyword
import os
import re
import shutil
import sys
from collections.abc import Mapping
from pathlib import Path

import click

from consensus_lab.board.lectures.reading import in_present_format, load_lecture
from consensus_lab.board.lectures.runs import runs_of
from consensus_lab.cli import group_with_examples
from consensus_lab.grading.lesson_files import FILES, NAMED_LIKE_HIDDEN_TESTS, STEPS, is_named_like_a_solution
from consensus_lab.grading.workbook import writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import protocols
from consensus_lab.scenarios.releases import current_release

TEMPLATES = Path(__file__).parent / "templates"
PROJECT_FILES = {
    "{}.py": "the operations, and the model that defines their meaning",
    "solution.py": "your own solution; students do not get it",
    "test_exercise.py": "the stages: their servers, faults and points",
    "wrong_answers.py": "known bugs, each with the stage that must catch it",
    "exercise.py": "the almost empty file that students begin with",
    "README.md": "the handout: interface, promises and stages",
    "hints.md": "hints under the name of each stage",
}
"""The files of a new project, in the order in which its author should edit them. {} stands for the project's module."""


@group_with_examples("new protocol my-raft", "new lesson my-raft", "new project my-raft")
def command() -> None:
    """Create the starter files for your own protocol, lesson, project or lecture."""


@command.subcommand("Create a small protocol in a new folder.", "new protocol my-raft", "run my_raft/my_raft.py")
@click.argument("name")
def protocol(name: str) -> None:
    """Create a small protocol in a new folder called NAME.

    The folder contains a file of messages and rules, a story, and tests. You can run the protocol, step through it and
    check it right away.

    The exit code is 0 on success, and 2 if the name cannot be used or the folder already exists.
    """
    title, module = names_of(name)  # such as "my-raft" and "my_raft"
    folder = Path(module)
    templates = {
        f"{module}.py": "protocol/protocol.py.txt",
        "story.txt": "protocol/story.txt",
        f"test_{module}.py": "protocol/test_protocol.py.txt",
        "conftest.py": "protocol/conftest.py.txt",
        "pytest.ini": "protocol/pytest.ini.txt",
    }
    replacements = {"my_protocol": module, "my-protocol": title}
    create(folder, {file: filled(template, replacements) for file, template in templates.items()})

    click.echo(f"{folder} has {', '.join(templates)}.")
    protocol_file = f"{folder}/{module}.py"
    print_next_steps(f"run {protocol_file}", f"play {protocol_file}", f"check {protocol_file} --crashes 1")
    if title in protocols():
        click.echo(f"\nAlways name the file: '{title}' alone means the protocol of the course, and not yours.")


@command.subcommand("Create a small lesson in a new folder.", "new lesson my-raft", "lesson check 01_my_raft")
@click.argument("name")
def lesson(name: str) -> None:
    """Create a small lesson in a new folder with the next free number: 01_NAME, or 02_NAME if there is a lesson 01.

    The lesson contains a README, two exercises with tests, hints and solutions, and the protocol that the exercises are
    about. It also has one step, in which a learner sees a run fail, picks a server's move, and then writes the rule.
    It works as it is, and you can edit it to make it your own. Students get only the files that the lesson uses. These
    include the protocol, so the step's exercise is a warm-up, and only the other one earns points.

    The exit code is 0 on success, and 2 if the name cannot be used or the folder already exists.
    """
    folder, files = create_numbered(name, "lesson", extra_templates={"my_protocol.py": "protocol/protocol.py.txt"})
    click.echo(f"{folder} has {', '.join(files)}.")
    print_next_steps(f"lesson check {folder}", f"grade {folder}", f"learn start {folder} STUDENT")
    click.echo(f"\n{STEPS} describes one step: a failing story, a turn and an exercise.")
    click.echo("These commands take you through it in the student's copy, and print its turn:\n")
    click.echo(f"  consensus-lab learn steps STUDENT\n  consensus-lab lesson turns {folder}")


@command.subcommand("Create a project with stages in a new folder.", "new project tickets", "lesson check 01_tickets")
@click.argument("name")
def project(name: str) -> None:
    """Create a project in a new folder with the next free number, such as 01_NAME.

    In a project, a student starts from an almost empty file and writes a whole service, which a series of stages tests
    from the outside. The generated project is a ticket dispenser with four stages, hints, a solution and known bugs. It
    works as it is, and you can edit it into a service of your own.

    The exit code is 0 on success, and 2 if the name cannot be used or the folder already exists.
    """
    _, module = names_of(name, "project")
    folder, _ = create_numbered(name, "project", extra_templates={"conftest.py": "lesson/conftest.py.txt"})
    click.echo(f"{folder} is a project about a ticket dispenser. For a service of your own, edit in this order:\n")
    # One of the files is listed as "{}.py", because it is named after the project.
    purposes = {file.format(module): purpose for file, purpose in PROJECT_FILES.items()}
    name_width = max(len(file) for file in purposes)
    for file, purpose in purposes.items():
        click.echo(f"  {file:<{name_width}}  {purpose}")
    print_next_steps(f"lesson check {folder}", f"grade {folder}", f"learn start {folder} STUDENT")


@command.subcommand(
    "Create a lecture in a new file.", "new lecture monday", "new lecture tuesday --from lecture/paxos-1"
)
@click.argument("name")
@click.option("--from", "model", metavar="LECTURE", help="Start from a copy of this lecture.")
def lecture(name: str, model: str | None) -> None:
    """Create the file NAME.lecture, with one slide of each kind.

    The exit code is 0 on success, and 2 if the name cannot be used or the file already exists.
    """
    title = name.strip().removesuffix(".lecture")
    if not re.fullmatch(r"\w[\w -]{0,59}", title):
        raise BadInput(tr("a lecture's name can have up to 60 letters, digits, spaces and '-'"))
    text = copy_of_lecture(model) if model else filled("lecture.txt", {"My lecture": title})
    path = Path(f"{title.replace(' ', '-')}.lecture")
    with writing(path):
        path.touch(exist_ok=False)
        try:
            path.write_text(text, encoding="utf-8")
        except BaseException:
            path.unlink()  # Otherwise its name would be taken at the next attempt.
            raise
    click.echo(tr("Edit {path} in any text editor. These commands play it, and print its notes:", path=path))
    click.echo(f"\n  consensus-lab play {path}\n  consensus-lab play {path} --notes")


def copy_of_lecture(name: str) -> str:
    """Return the text for a copy of a lecture, in the current file format.

    That format names the release whose stories the lecture uses. An old lecture file does not, so we have to find it
    out.
    """
    original = load_lecture(name)
    if not original.release:
        runs_of(original)  # As a side effect, this finds the release whose stories fit the lecture.
    if original.warning:
        click.echo(original.warning, err=True)
    return in_present_format(original)


def create_numbered(name: str, kind: str, extra_templates: Mapping[str, str]) -> tuple[Path, list[str]]:
    """Write a lesson or a project into a new folder with the next free number. Raises BadInput.

    `kind` is "lesson" or "project", and names a folder of templates. `extra_templates` has the templates of further
    files, by the names of those files. Returns the new folder and the names of its files.
    """
    title, module = names_of(name, kind)
    # The new module must not have the name of a file that every lesson has, such as solution.py or exercise.py.
    file = f"{module}.py"
    if is_named_like_a_solution(file) or NAMED_LIKE_HIDDEN_TESTS.match(file) or file in FILES:
        raise BadInput(f"a {kind} already has its own file {module}.py: choose another name")
    used_numbers = [int(path.name[:2]) for path in Path().glob("[0-9][0-9]_*")]
    number = max(used_numbers, default=0) + 1
    folder = Path(f"{number:02}_{module}")

    templates = {}
    for path in sorted((TEMPLATES / kind).iterdir()):
        # A template such as exercise.py.txt has a second suffix, so that no tool mistakes it for a file of ours.
        has_second_suffix = path.stem.endswith((".py", ".md", ".toml"))
        templates[path.stem if has_second_suffix else path.name] = f"{kind}/{path.name}"
    templates.update(extra_templates)
    replacements = {
        "01_my_protocol": folder.name,  # This must be replaced before "my_protocol", which it contains.
        "my_protocol": module,
        "my-protocol": title,
        "My protocol": name.strip(),
    }
    texts = {}
    for file, template in templates.items():
        texts[file.replace("my_protocol", module)] = filled(template, replacements)
    create(folder, texts)
    return folder, list(texts)


def print_next_steps(*commands: str) -> None:
    """Recommend these commands, which are given without the program's name."""
    click.echo("\nNext:\n")
    for arguments in commands:
        click.echo(f"  consensus-lab {arguments}")


def filled(template: str, replacements: Mapping[str, str]) -> str:
    """Return the text of a template, with its placeholder words replaced in the given order."""
    text = (TEMPLATES / template).read_text("utf-8")
    text = text.replace("THIS_RELEASE", current_release())
    for placeholder, replacement in replacements.items():
        text = text.replace(placeholder, replacement)
    return text


def names_of(name: str, kind: str = "protocol") -> tuple[str, str]:
    """Turn ``My Raft`` into the name of a protocol, my-raft, and that of a module, my_raft. Raises BadInput."""
    module = re.sub(r"[\s-]+", "_", name.strip()).lower()
    if not module.isidentifier() or not module.isascii():
        raise BadInput(
            f"a {kind}'s name must begin with a letter and contain only letters, digits and '-', unlike {name!r}"
        )
    if keyword.iskeyword(module) or module in sys.stdlib_module_names:
        raise BadInput(f"{module!r} is a Python keyword or module: choose another name")
    return module.replace("_", "-"), module


def create(folder: Path, texts: dict[str, str]) -> None:
    """Write all of these files into a new folder, or none. Raises BadInput if it exists or cannot be written."""
    if os.path.lexists(folder):
        raise BadInput(f"{folder} already exists: choose another name")
    with writing(folder):
        folder.mkdir()
        try:
            for name, text in texts.items():
                (folder / name).write_text(text, encoding="utf-8")
        except BaseException:
            shutil.rmtree(folder, ignore_errors=True)  # Otherwise its name would be taken at the next attempt.
            raise
