"""Reads a file with many short stories: those that refute a protocol's wrong variants, or those of a lesson.

Each story is written like a scenario of the course, and begins at its title. What stands before the first title is the
header of every story, except where a story has the same key itself.

    protocol: paxos

    title: p1 proposes
    submit p1 Propose
    run until p1.state = PROPOSING

    title: half of four
    cast: proposers=1, acceptors=4
    include p1 proposes
    drop p1 -> a3 Accept

``include TITLE`` stands for the steps of another story, and ``include TITLE up to: STEP`` for its steps up to and
including the first such step, whose message may be named by its kind alone. The title is looked up in the same file,
then in the protocol's wrong_variants.txt, and then among the scenarios of the course, such as zab/normal.
"""

from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

from consensus_lab.kernel import Cast
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.language.typed_text import key_of, plain
from consensus_lab.plugins.catalogue import make_cast, scenario_path
from consensus_lab.plugins.descriptor import descriptor
from consensus_lab.scenarios.script_header import header_of

UP_TO = "up to: "


@dataclass
class WrittenStory:
    """A scripted run (a *story*) as it stands in a file: its header of "key: value" lines, and its steps.

    The values of a repeated key are joined, one on each line.
    """

    header: dict[str, str] = field(default_factory=dict)
    lines: list[str] = field(default_factory=list)

    @property
    def cast(self) -> Cast:
        protocol = self.header["protocol"]
        parameters = read_parameters(self.header.get("cast", ""))
        return make_cast(protocol, parameters)


@cache
def stories_in(path: Path) -> dict[str, WrittenStory]:
    """Return the stories (scripted runs) of a file, by their titles. Each inherits the header above the first title."""
    stories: dict[str, WrittenStory] = {}
    preamble = WrittenStory()  # what stands before the first title
    current = preamble
    for raw_line in path.read_text("utf-8").splitlines():
        line = raw_line.strip()
        key, value = key_of(line) or ("", "")
        if key == "title":
            if value in stories:
                raise ValueError(f"{path} has two stories called {value!r}")
            current = WrittenStory()
            stories[value] = current
        elif key in current.header:
            current.header[key] += f"\n{value}"
        elif key:
            current.header[key] = value
        elif line and not line.startswith("#"):
            current.lines.append(line)
    return {title: WrittenStory(preamble.header | story.header, story.lines) for title, story in stories.items()}


def file_of_wrong_answers(protocol: str) -> Path | None:
    """Return the file with the stories that refute a protocol's deliberately wrong classes, if it has one."""
    return descriptor(protocol).material("wrong_variants.txt")


def find_story(path: Path, title: str) -> WrittenStory:
    """Return the story (scripted run) with this title. Raises NoScenario if there is none.

    It is looked up in the file at `path`, then in the file that belongs to the protocol's deliberately wrong classes,
    and then among the scenarios of the course.
    """
    stories = stories_in(path)
    if title in stories:
        return stories[title]
    first_story = next(iter(stories.values()))  # its header tells which protocol the file is about
    wrong_answers_file = file_of_wrong_answers(first_story.header["protocol"])
    if wrong_answers_file and title in stories_in(wrong_answers_file):
        return stories_in(wrong_answers_file)[title]
    return _course_story(title)


@cache
def _course_story(name: str) -> WrittenStory:
    """Read one of the course's scenarios, such as zab/normal."""
    header_lines, step_lines = header_of(scenario_path(name).read_text("utf-8"))
    header = {}
    for _, line in header_lines:
        key_and_value = key_of(line)
        if key_and_value:
            key, value = key_and_value
            header[key] = plain(value)
    return WrittenStory(header, [line for _, line in step_lines])


def script_of(path: Path, reference: str) -> str:
    """Return the steps of a story, one on each line, with every ``include`` line replaced by the steps it names.

    `reference` is the story's title. It may end in "up to: STEP", as in "p1 proposes up to: crash a1". The result then
    ends with the first such step.
    """
    title, _, last_step = reference.partition(f" {UP_TO}")
    lines: list[str] = []
    for line in find_story(path, title).lines:
        verb, _, argument = line.partition(" ")
        if verb == "include":
            lines += script_of(path, plain(argument)).splitlines()
        else:
            lines.append(line)

    if last_step:
        steps = [plain(line) for line in lines]  # without comments and extra blanks
        if last_step not in steps:
            # The step may name its message without the fields, as in "deliver p1 -> a1 Accept".
            steps = [step.partition("(")[0] for step in steps]
        if last_step not in steps:
            raise ValueError(f"{path}: the story {title!r} has no step {last_step!r}")
        lines = lines[: steps.index(last_step) + 1]
    return "\n".join(lines)
