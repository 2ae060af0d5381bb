"""The lessons as pages: each handout, its exercises, and hints that open one at a time."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from consensus_lab.board.rules_card import card_anchor, rules_card
from consensus_lab.course.steps.path import destination_of
from consensus_lab.course.steps.units import Unit, has_steps
from consensus_lab.grading.lessons import Lesson, lesson_in, lessons
from consensus_lab.grading.markdown_comments import without_comments
from consensus_lab.grading.tasks import CARD, heading_pattern
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import language, tr
from consensus_lab.plugins.descriptor import descriptors
from consensus_lab.scenarios.reading_once import reading_once
from consensus_lab.site.chapters import address_of
from consensus_lab.site.figures import anchor
from consensus_lab.site.linked_files import with_file_links
from consensus_lab.site.page_frame import OPENING, minutes_of_exercises
from consensus_lab.site.sources import SOURCES, BuildFailed, body_of, metadata_of, read_page, with_entry
from consensus_lab.site.workbench.step_markers import STEP_MARKER, sections_with_steps, story_in_marker, units_on
from consensus_lab.user_code.user_files import read_text

RUNS = SOURCES / "lessons"
"""The folder with what the site adds to each lesson's handout."""
CHAPTERS = re.compile(r"\]\(\.\./\.\./(?:site|course)/\w+/")
"""Matches the folders in a handout's link to a chapter, such as `](../../site/pages/`. Version 0.3.0 had `course/`."""
FIGURE = re.compile(r"^<!-- trace: (\S+)", re.MULTILINE)
NAMED_STORY = re.compile(r"(?<!\[)`(?:consensus-lab play )?([\w-]+/[\w-]+)`")
"""Matches a story's name in backticks, with or without the command that plays it, unless it is already a link."""
PLAYED_STORY = re.compile(r"^consensus-lab play (\S+).*\n", re.MULTILINE)
FENCED = re.compile(r"(^```.*?^```$)", re.MULTILINE | re.DOTALL)
"""Matches a block of code in Markdown."""
KIND_OF_MARKER = re.compile(r"<!--\s*([\w-]+):.*-->")
MARKER_KINDS = frozenset(
    {
        "card",
        "casts",
        "commands",
        "contrast",
        "costs",
        "history",
        "history-by-models",
        "invariants",
        "kernel",
        "map",
        "playground",
        "problems",
        "public",
        "rule",
        "scenarios",
        "source",
        "states",
        "step",
        "steps-end",
        "tour",
        "trace",
        "transitions",
        "widget",
    }
)
"""The keys of `pages.KINDS`. That module depends on this one, so a test keeps the two equal."""


def own_lessons(folders: Iterable[Path]) -> tuple[Lesson, ...]:
    """Load a teacher's lessons for the site. Raises BuildFailed for a folder that cannot have a page."""
    accepted: list[Lesson] = []
    for folder in folders:
        lesson = lesson_in(folder)
        try:
            # A whole lesson has a description, at least one exercise, and hints.
            if lesson is None or not (lesson.is_described and lesson.exercises and (folder / "hints.md").is_file()):
                raise BuildFailed(f"{folder} is not a whole lesson: 'consensus-lab new lesson NAME' writes one")
        except BadInput as error:
            raise BuildFailed(str(error)) from error
        if not re.fullmatch(r"[0-9]{2}_\w+", lesson.name):
            raise BuildFailed(f"{folder} needs a name like 30_my_lesson: two digits, then letters, digits and _")
        if any(other.short == lesson.short for other in (*lessons(), *accepted)):
            raise BuildFailed(f"the site already has a lesson called {lesson.short}; give {folder} another name")
        accepted.append(lesson)
    return tuple(accepted)


def lessons_by_page(own: Sequence[Lesson] = ()) -> dict[str, Lesson]:
    """Return each lesson of the course and of the teacher (`own`), by the name of its page."""
    return {f"lesson-{lesson.short}": lesson for lesson in (*lessons(), *own)}


def handout_titles() -> dict[str, str]:
    """Return the words by which other pages refer to each lesson's page, such as "lesson 3"."""
    return {f"lesson-{lesson.short}": tr("lesson {number}", number=number_of(lesson)) for lesson in lessons()}


def number_of(lesson: Lesson) -> int:
    """Return the lesson's number, with which the name of its folder begins."""
    return int(lesson.name[:2])


@reading_once()
def page(lesson: Lesson) -> str:
    """Return a lesson's page in Markdown: the README that students get, figures of its subject, and the hints."""
    readme = lesson.in_my_language("README.md")
    additions = beside_handout(lesson)  # what the site adds to the README, such as figures
    # On the site, a lesson's page lies beside the chapters, so its links to them lose their folders.
    with_local_links = CHAPTERS.sub("](", whole_handout(lesson, read=_with_markers))
    handout = with_story_links(_with_stage_anchors(lesson, with_local_links), additions)
    sections = re.split(r"^(?=## )", handout, flags=re.MULTILINE)
    # The button goes right below the title, which is the first line. OPENING marks the place for the lesson's goals.
    sections[0] = sections[0].replace("\n", f"\n\n{invitation(lesson)}\n\n{OPENING}\n", 1)
    number = tr("lesson {number}", number=number_of(lesson))
    parts = [
        f'<p class="chapter-number" data-search-exclude><b>✎ {number}</b></p>',
        *sections[:2],  # the introduction, and the section that sets the scene
        _steps(lesson),
        body_of(additions),
        *sections[2:],  # the exercises
        f"## {tr('How to begin')} {{#how-to-begin}}",
        _how_to_begin(lesson),
        f"## {tr('Hints')} {{#hints}}",
        with_story_links(hints(lesson), additions),
    ]
    text = "\n\n".join(part.strip("\n") for part in parts if part.strip())
    # The goals, the summary and the path of the README go into the page's front matter.
    for key, value in frame(lesson, metadata_of(additions)).items():
        text = with_entry(text, key, value)
    source = "" if lesson.own else f"lessons/{lesson.name}/{readme}"
    return with_entry(text, "source", source)


def _with_markers(lesson: Lesson, file: str) -> str:
    """Return a Markdown file without its comments, except for the markers that the page replaces with figures."""
    return without_comments(read_text(lesson.folder / file), _is_marker)


def _is_marker(comment: str) -> bool:
    marker = KIND_OF_MARKER.fullmatch(comment)
    if marker is None:
        return False
    return marker[1] in MARKER_KINDS or any(marker[1] in subject.markers for subject in descriptors())


def _with_stage_anchors(lesson: Lesson, handout: str) -> str:
    """Put an anchor such as #stage-1 above each stage's section. With scripts, it opens that stage in the editor."""
    if not lesson.is_project:
        return handout
    for stage in lesson.exercises:
        marked = rf'<div id="stage-{stage.number}"></div>\n\n\g<0>'
        handout = re.sub(heading_pattern(stage), marked, handout, count=1, flags=re.MULTILINE)
    return handout


def opens_on_editor(lesson: Lesson) -> bool:
    """Return whether the lesson is learned in a chapter's steps, so that its own page is mainly for the whole file."""
    return has_steps(lesson) and destination_of(lesson) is not None


def _steps(lesson: Lesson) -> str:
    """Return the steps of a teacher's lesson. Ours stand in the chapters, unless their unit names this page."""
    try:
        units = [Unit(lesson.name, (lesson,))] if lesson.own else units_on(f"lesson-{lesson.short}")
        return "\n\n".join(map(sections_with_steps, units))
    except BadInput as error:
        raise BuildFailed(str(error)) from error


def _how_to_begin(lesson: Lesson) -> str:
    if lesson.own:  # A student's installation does not have this lesson, so `learn start` could not copy it.
        advice = tr("Press **Do it here** at the top of this page. Or, in the folder that your teacher has given you:")
        return f"{advice}\n\n```sh\nconsensus-lab learn continue .  # {tr('grades whenever you save')}\n```"
    commands = (
        "```sh\n"
        f"consensus-lab learn start {lesson.short}    # {tr('copies the lesson into this folder')}\n"
        f"consensus-lab learn continue {lesson.short} # {tr('grades whenever you save')}\n"
        "```"
    )
    if needs_servers(lesson):
        return commands
    if opens_on_editor(lesson):
        return tr("With the installed program:") + f"\n\n{commands}"
    return tr("Press **Do it here** at the top of this page. Or, with the installed program:") + f"\n\n{commands}"


def convert_markdown(text: str, *, prose: Callable[[str], str], code: Callable[[str], str] | None = None) -> str:
    """Apply `code` to each fenced block of a Markdown text, and `prose` to the text between the blocks."""
    converted = []
    # The pattern has one group, so `split` returns prose at the even indexes and blocks at the odd ones.
    for index, part in enumerate(FENCED.split(text)):
        if index % 2 == 0:
            converted.append(prose(part))
        else:
            converted.append(code(part) if code else part)
    return "".join(converted)


def with_story_links(text: str, additions: str) -> str:
    """Turn each story that a handout names, or plays with a command, into a link to that story's figure.

    A handout is written for the terminal. Its commands ``consensus-lab play STORY`` can go, because each figure shows
    its own command. `additions` is the Markdown that the site adds to the lesson, which may have figures, too.
    """
    links = _links_to_figures(additions)

    def link_names(prose: str) -> str:
        return NAMED_STORY.sub(lambda match: links.get(match[1], match[0]), prose)

    def replace_commands(block: str) -> str:
        linked_stories = [name for name in PLAYED_STORY.findall(block) if name in links]
        if not linked_stories:
            return block
        link_lines = "".join(f"▶ {links[name]}\n\n" for name in linked_stories)
        # Remove each command whose story has become a link, and keep all other lines.
        other_commands = PLAYED_STORY.sub(lambda match: "" if match[1] in links else match[0], block)
        return link_lines + other_commands.removeprefix("```sh\n```")  # Drop the block if it is now empty.

    return convert_markdown(text, prose=link_names, code=replace_commands)


def _links_to_figures(additions: str) -> dict[str, str]:
    """Return a Markdown link to a figure for each story that has one, by the story's name.

    `additions` is the Markdown that the site adds to the lesson's page. If a story has several figures, the link
    prefers one in `additions`, and then one in a chapter that the student should have read before the lesson.
    """
    read_before = metadata_of(additions).get("before", [])
    chapters = sorted((SOURCES / "pages").glob("[!.]*.md"), key=lambda file: (file.stem in read_before, file.name))
    stories_by_page = {chapter.name: _figures_of(chapter, chapter.stat().st_mtime_ns) for chapter in chapters}
    stories_by_page[""] = FIGURE.findall(additions)  # A link without a file stays on the lesson's own page.
    links = {}
    for file, stories in stories_by_page.items():  # The preferred pages come last, and replace earlier links.
        for name in stories:
            links[name] = f"[`{name}`]({file}#{anchor(name, stories)})"
    return links


@cache
def _figures_of(chapter: Path, _modified: int) -> list[str]:
    """Return the stories that a chapter shows. `_modified` makes the cache miss after an edit."""
    text = read_page(chapter)
    in_steps = [story_in_marker(arguments) for arguments in STEP_MARKER.findall(text)]
    return [*FIGURE.findall(text), *filter(None, in_steps)]


def invitation(lesson: Lesson) -> str:
    """Return the button that opens the editor, or the reason why this lesson has none."""
    if needs_servers(lesson):
        why = tr(
            "This project needs [the installed program](install.md#install). Its grader starts three real "
            "servers, connects to them over TCP and kills them, and a browser can neither start a process nor open "
            "a socket."
        )
        return f'<div class="work-invitation" markdown>\n\n{why}\n\n</div>'
    attributes = f'data-lesson="{lesson.name}"' + (" data-opens-at-once" if opens_on_editor(lesson) else "")
    button = f'<button type="button" class="work-primary" {attributes}>{tr("Do it here")}</button>'
    words = tr("Write your code and have it graded in this tab. There is nothing to install.")
    offline = "<span hidden><span data-keep-offline></span></span>"  # The editor moves this into its menu.
    box = f'<div class="work-invitation" data-search-exclude>{button} <span>{words}</span>{offline}</div>'
    return f"{_way_to_steps(lesson)}\n\n{box}".lstrip()


def _way_to_steps(lesson: Lesson) -> str:
    """Return a line that says where the lesson's steps are, if they are in a chapter. The editor shows it, too."""
    destination = destination_of(lesson)
    if destination is None or not opens_on_editor(lesson):
        return ""
    link = f'<a href="{address_of(destination)}">{tr("Learn this lesson step by step in its chapter.")}</a>'
    purpose = tr("This page has the whole file, and “Download” packs it for handing in.")
    return f'<p class="work-way screen" data-search-exclude>{link} {purpose}</p>'


def frame(lesson: Lesson, metadata: Mapping[str, Any]) -> dict[str, Any]:
    """Return the front matter from which `page_frame` makes a lesson's box of goals and its summary.

    `metadata` is the front matter of the file that the site adds to the lesson's handout.
    """
    if lesson.is_project:
        lead = tr("In this project your own code passes these stages")
    else:
        lead = tr("After this lesson you can answer these questions, each with a rule or a prediction of your own")
    return {
        "lead": lead,
        "goals": [exercise.question for exercise in lesson.exercises],
        "minutes": metadata.get("minutes") or minutes_of_exercises(lesson),
        "before": metadata.get("before", []),  # the pages to read first
        "instead": metadata.get("instead", []),  # pages that can replace those
        "summary": metadata.get("summary", []),
    }


def beside_handout(lesson: Lesson) -> str:
    """Return the Markdown that the site adds to a lesson's handout, such as a summary and figures. It may be empty."""
    name = _without_number(lesson.name)
    # RUNS is the folder of these additions. A translation is preferred to the English file.
    for file in (RUNS / f"{name}.{language()}.md", RUNS / f"{name}.md"):
        if file.is_file():
            return file.read_text(encoding="utf-8")
    return ""


def _without_number(lesson_name: str) -> str:
    """Return a lesson's name without its number: "my_lesson" for "30_my_lesson"."""
    return lesson_name.partition("_")[2]


@cache
def _english_metadata(lesson_name: str) -> Mapping[str, Any]:
    """Return the front matter of the site's English additions to a lesson. Translations need not repeat its keys."""
    file = RUNS / f"{_without_number(lesson_name)}.md"
    return metadata_of(file.read_text(encoding="utf-8")) if file.is_file() else {}


def needs_servers(lesson: Lesson) -> bool:
    """Return whether the lesson cannot be done in a browser, because all its tests start real servers."""
    return not lesson.own and bool(_english_metadata(lesson.name).get("needs_servers"))


def moved_anchors(lesson: Lesson) -> Mapping[str, str]:
    """Return the new place of each anchor that the lesson's page had in an earlier release."""
    if lesson.own:
        return {}
    moved: Mapping[str, str] = _english_metadata(lesson.name).get("moved", {})
    return moved


def hints(lesson: Lesson) -> str:
    """Return the lesson's hints in Markdown, each in a box of its own that is closed at first."""
    # In hints.md, each exercise has a heading "## ", and each of its hints a heading "### ".
    all_hints = with_file_links(lesson, _with_markers(lesson, lesson.in_my_language("hints.md")))
    parts: list[str] = []
    for exercise in re.split(r"^## ", all_hints, flags=re.MULTILINE)[1:]:
        name, _, text = exercise.partition("\n")
        parts.append(f"### {name.strip()}\n")
        for hint in re.split(r"^### ", text, flags=re.MULTILINE)[1:]:
            title, _, body = hint.partition("\n")
            indented = "".join(f"    {line}\n" if line else "\n" for line in body.strip().splitlines())
            parts.append(f'??? tip "{title.strip()}"\n\n{indented}')
    return "\n".join(parts)


# -- guides ------------------------------------------------------------------------------------------------------------
# A project may have further handouts, such as a guide through Raft. They become sections of the project's page.

HEADING = re.compile(r"^(?P<level>#+) (?P<title>.+?)(?: \{#(?P<anchor>[\w-]+)\})?$", re.MULTILINE)
LINK = re.compile(r"\]\((?P<file>[\w-]*)(?:(?:\.zh)?\.md)?(?:#(?P<anchor>[\w-]+))?\)")
"""Matches the target of a Markdown link within a lesson's folder, such as `](guide.md#votes)` or `](#votes)`."""


def whole_handout(lesson: Lesson, read: Callable[[Lesson, str], str] = Lesson.read) -> str:
    """Return the README with each guide below it. Links from one file to another become links within the page."""
    # A guide is a further handout, such as raft.md. Skip its translations, such as raft.zh.md, which have two dots.
    guides = [name.removesuffix(".md") for name in lesson.guides if name.count(".") == 1]
    if guides:
        text = "\n\n".join(_section(lesson, name, guides, read) for name in ("README", *guides))
    else:
        text = read(lesson, lesson.in_my_language("README.md"))
    text = with_file_links(lesson, text)
    # The chapters have our cards already. A teacher may have changed her copy of one, so that stays as it is.
    return text if lesson.own else CARD.sub(_link_to_card, text)


def _link_to_card(card: re.Match[str]) -> str:
    """Return a link to a rules card in its chapter, which is named after the protocol."""
    variant = card["variant"] or ""
    title, _parts = rules_card(card["protocol"], variant)
    return f"[{title}]({card['protocol']}.md#{card_anchor(variant)})"


def _section(lesson: Lesson, name: str, guides: list[str], read: Callable[[Lesson, str], str]) -> str:
    """Return one of a lesson's Markdown files as a part of the page that joins them all.

    `name` is "README" or one of the `guides`, which are the further handouts. A guide's headings move down by one
    level.
    """

    def lower_heading(heading: re.Match[str]) -> str:
        is_title = heading["level"] == "#"
        anchor_in_file = "" if is_title else heading["anchor"] or _slug(heading["title"])
        return f"#{heading['level']} {heading['title']} {{#{_anchor_on_page(name, anchor_in_file)}}}"

    def redirect_link(link: re.Match[str]) -> str:
        file = link["file"] or name  # A link such as (#votes) leads into the same file.
        if file != "README" and file not in guides:
            return link[0]
        return f"](#{_anchor_on_page(file, link['anchor'] or '')})"

    def convert_prose(prose: str) -> str:
        prose = LINK.sub(redirect_link, prose)
        return prose if name == "README" else HEADING.sub(lower_heading, prose)

    text = read(lesson, lesson.in_my_language(f"{name}.md"))
    return convert_markdown(text, prose=convert_prose).strip("\n")


def _slug(title: str) -> str:
    """Return the anchor of a heading that names none: "Who leads?" becomes "who-leads"."""
    without_punctuation = re.sub(r"[^\w\s-]", "", title.lower())
    return re.sub(r"[\s-]+", "-", without_punctuation)


def _anchor_on_page(file: str, anchor_in_file: str) -> str:
    """Return an anchor's name on the joined page: "votes" in raft.md becomes "guide-raft-votes".

    The file's name is included because two guides may have the same heading.
    """
    if file == "README":
        return anchor_in_file
    return "-".join(part for part in ("guide", file, anchor_in_file) if part)
