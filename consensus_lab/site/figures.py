"""Makes the figure of a story: the data for its player, and a picture and a text for readers without the player.

A story is a scripted run of a protocol. The player shows it round by round, with one picture for each round, and a
`Deck` holds these rounds. A still picture shows the whole run at once, as a space-time diagram.
"""

import base64
import gzip
import json
import re
from collections.abc import Callable, Sequence
from functools import lru_cache, partial
from html import escape
from typing import Any, NamedTuple

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.slide import Slide
from consensus_lab.board.stills import Still, in_words, still_file, still_of
from consensus_lab.board.svg import NARROW, WIDE, Size, picture, svg
from consensus_lab.board.svg.export import export_deck
from consensus_lab.board.svg.footer import meanings, sample_of
from consensus_lab.board.svg.shapes import rules, variables
from consensus_lab.board.svg.still import Drawing, laid_out, still_svg, svg_of
from consensus_lab.language.sentences import in_english, language, tr, translated
from consensus_lab.narrator.rounds import joined
from consensus_lab.plugins.catalogue import protocol, scenario_files
from consensus_lab.plugins.descriptor import descriptor
from consensus_lab.scenarios.free.boards import free_board, free_boards
from consensus_lab.scenarios.scenario import Performance, load_scenario
from consensus_lab.scenarios.spacetime import export
from consensus_lab.site.sources import BuildFailed

FOLDER = "figures"
STYLE = f"{FOLDER}/board.css"
PHONE_WIDTH = 640
"""A window of up to this many pixels shows the narrow picture."""
EMPTY_MAPPING = "dict()"
"""How our notation writes an empty dict, so that it is not read back as an empty set. Figures show both as {}."""
END_OF_TEXT = re.compile(r"</text>(?!<text|$)")
"""The end of a text that is followed in its line by something other than a text."""
QUOTE_AFTER_TAG = re.compile(r'>[^<"]*"')
"""A double quote that belongs to a text, and not to an attribute."""
UNPACKING = """async packed => {
const bytes = new Uint8Array(packed.length);
for (let at = 0; at < packed.length; at++) bytes[at] = packed.charCodeAt(at);
const { writable, readable } = new DecompressionStream("gzip");
const writer = writable.getWriter(), reader = readable.getReader(), decoder = new TextDecoder();
writer.write(bytes);
writer.close();
let json = "";
for (let chunk; (chunk = (await reader.read()).value); ) json += decoder.decode(chunk, { stream: true });
return JSON.parse(json);
}"""
"""A function in JavaScript that takes compressed JSON, with one character for each byte, and promises its data.

Each script has its own copy, so it needs nothing from a page that has been open since an earlier build. A `Response`
could read the stream in one line, but it would wait for the page's other tasks, and so open the figure later.
"""
RECENT_RUNS = 512
"""This keeps the runs of all stories, in about 50 MB. State diagrams and lectures need the same runs as the figures."""
RECENT_STORIES = 32
"""The exported steps of this many stories are kept, which is enough for most pages."""


@lru_cache(maxsize=RECENT_RUNS)
def performed(name: str) -> Performance:
    """Play the story or the free board (a cast without a script) of this name. Raises BuildFailed if that fails.

    All languages share the run, so it is played in English, whichever language asks for it first.
    """
    with in_english():
        scenario = free_board(name) if name in free_boards() else load_scenario(name)
        performance = scenario.perform()
    require_success(name, performance)
    return performance


def require_success(name: str, performance: Performance) -> None:
    """Raise BuildFailed if the script of this story failed, or if it violated an invariant unexpectedly."""
    if not performance.succeeded:
        violations = "; ".join(str(violation) for _, violation in performance.unexpected)
        raise BuildFailed(f"the scenario {name} does not do what it says: {performance.failure or violations}")


@lru_cache(maxsize=RECENT_STORIES)
def story(name: str) -> dict[str, Any]:
    """Return the steps of a story in the format that the player reads. They are in English for all languages."""
    with in_english():
        return export(performed(name))


def shared() -> str:
    """Return the relative path from a page to the files that all languages share.

    These files are in the English site. The site of another language is a subfolder of it, such as zh/.
    """
    return "" if language() == "en" else "../"


def _keep_the_latest[Result](make: Callable[[str], Result]) -> Callable[[str], Result]:
    """Cache a function of a story's name for the latest story and language only.

    A figure's HTML and its files are made one after the other, from the same pictures. These take megabytes.
    """

    @lru_cache(maxsize=1)
    def make_in_language(name: str, _language: str) -> Result:
        return make(name)

    return lambda name: make_in_language(name, language())


@_keep_the_latest
def _deck_of_story(name: str) -> Deck:
    """Play a story, and return its steps sorted into the rounds that the player shows."""
    return deck_of(performed(name))


@_keep_the_latest
def _still_of_story(name: str) -> Still | None:
    """Return the story's still picture, which is one space-time diagram of its whole run.

    Return None if the story's author has not written the file stills/STORY.toml, which describes that picture.
    """
    performance = performed(name)  # the story's run
    if still_file(performance.scenario.path) is None:
        return None
    return still_of(performance)


@_keep_the_latest
def _drawings_of_still(name: str) -> dict[Size, Drawing]:
    """Return the layout of a story's still picture in each size. There are none if the story has no still picture."""
    still = _still_of_story(name)
    return {size: laid_out(still, size) for size in (WIDE, NARROW)} if still else {}


def still_picture(name: str, size: Size = WIDE) -> str | None:
    """Return the space-time diagram of a whole story as SVG, or None if the story has no such still picture.

    The SVG has no styles of its own, so it must be placed in a page that loads the boards' style sheet.
    """
    still = _still_of_story(name)
    return still_svg(still, size) if still else None


class Cover(NamedTuple):
    """What a story's figure shows on paper: a quiz question, if any, and the result."""

    question_round: int | None  # the number of the round in which the story first asks its reader a question
    result_round: int  # the number of the round whose picture is shown as the result
    sentence: str  # the generated caption of the result; it may be empty
    narration: str  # the author's text about the result


def cover_of(deck: Deck) -> Cover:
    """Choose the round whose picture a figure shows as the result of its story.

    Usually that is the key round, which the story's author has highlighted (see `Deck.decisive`). But if the story asks
    its reader a question, the picture must fit the answer, so we choose the first narrated round after the question.
    The key round could contradict that answer. For example, the answer is "the session lives on", and the session has
    expired by the key round.
    """
    key_round = deck.decisive  # the round that the author has highlighted, or else the most important one
    questions_by_step = deck.telling.polls  # the quiz questions in the narration
    if not questions_by_step:
        return Cover(
            question_round=None,
            result_round=key_round,
            sentence=deck.sentence(key_round),
            narration=deck.narration(key_round),
        )

    question_round = deck.round_of(min(questions_by_step))
    answer_round = _next_narrated_round(deck, after=question_round)
    # In two cases the key round completes the answer. Then show it, with the narration of both rounds.
    directly_follows_answer = key_round == answer_round + 1
    shows_later_violation = key_round > answer_round and deck.scene(key_round).alarm
    if directly_follows_answer or shows_later_violation:
        both_narrations = joined([deck.narration(answer_round), deck.narration(key_round)])
        return Cover(question_round, key_round, sentence="", narration=both_narrations)
    return Cover(
        question_round, answer_round, sentence=deck.sentence(answer_round), narration=deck.narration(answer_round)
    )


def _next_narrated_round(deck: Deck, after: int) -> int:
    """Return the number of the first round after `after` that the story narrates, or else that of the last round."""
    for number in range(after + 1, deck.last):
        if deck.narration(number):
            return number
    return deck.last


def resting_round(deck: Deck, has_quiz: bool) -> int:
    """Return the round that a figure shows until the reader moves it: its first question, or else its key round."""
    questions_by_step = deck.telling.polls
    if has_quiz and questions_by_step:
        return deck.round_of(min(questions_by_step))
    return deck.decisive


def figure(name: str, *options: str, on_page: Sequence[str] = ()) -> str:
    """Return the HTML of a player for one story. The player loads the steps itself when it scrolls into view.

    One of the `options` may name a field of the processes. While a node has that field set, the diagram of steps draws
    the node's time line as a thick band. With the option "no-quiz", the figure skips the questions that its story asks
    in a lecture or a terminal. `on_page` lists the stories of all figures on the page, in their order.
    """
    performance = performed(name)
    has_quiz = "no-quiz" not in options
    held = " ".join(option for option in options if option != "no-quiz")
    if held and not any(held in process.facts() for process in performance.start.processes.values()):
        raise BuildFailed(f"no node of {name} has a field {held!r}")
    # Each language has its own files with the pictures. The files with the steps are shared by all languages.
    local_file = f"{FOLDER}/{file_stem(name)}"
    shared_file = shared() + local_file
    title = escape(translated(performance.scenario.title))
    summary = escape(translated(performance.scenario.summary))

    narration: list[str] = []
    for step_count in range(len(performance.trace) + 1):
        narration += performance.captions.get(step_count, [])
    narration_items = "".join(f"<li>{escape(translated(sentence))}</li>" for sentence in narration)

    # The summary may answer the story's question, so the class "story-asks" hides it on a screen.
    classes = "story story-asks" if performance.polls and has_quiz else "story"
    data_attributes = f'data-story="{name}" data-file="{shared_file}.js" data-rounds="{local_file}.rounds.js"'
    if not has_quiz:
        data_attributes += ' data-quiz="off"'
    # The title is an <h6> so that the site's search lists it. Its role keeps it out of the page's outline.
    # `held` may name a field, such as a lock. The player draws a node's time line thicker while that field is set.
    return f"""<figure class="{classes}" id="{anchor(name, on_page)}">
<figcaption><h6 role="presentation" id="title-{_name_in_ids(name, on_page)}">{title}</h6>
<span class="story-summary">{summary}</span></figcaption>
<trace-player {data_attributes} data-held="{held}" data-search-exclude>
{_at_rest(language(), name, local_file, has_quiz)}
{_poster(name, local_file, has_quiz)}
<details class="story-text"><summary>{tr("The story in words")}</summary><p>{summary}</p>
<ol>{narration_items}</ol>
<p><a href="{shared_file}.txt">{tr("Every step, as text")}</a></p>
<p>{tr("In a terminal:")} <code>consensus-lab play {name}</code></p></details></trace-player>
</figure>"""


def playground(name: str) -> str:
    """Return the HTML of the playground, where the reader drives a protocol without a script.

    It opens with the free board `name`, which is a cast that is set up for this. `player/playground.js` starts it.
    """
    options = _board_options(selected=name)
    file = f"{FOLDER}/{file_stem(name)}"
    return f"""<figure class="story playground" id="board" data-search-exclude>
<figcaption><h6 role="presentation"></h6><span class="story-summary"></span></figcaption>
<div class="lab-panel lab-head">
<select class="lab-boards" aria-label="{tr("Protocols")}" autocomplete="off" disabled>{options}</select>
<noscript>{tr("With JavaScript you can crash these servers.")}</noscript></div>
<trace-player data-story="{name}" data-file="{shared()}{file}.js" data-rounds="{file}.rounds.js">
{_poster(name, file, has_quiz=False)}</trace-player>
<div class="story-command">{tr("In a terminal:")} <code>consensus-lab play {name}</code></div>
</figure>"""


def _board_options(selected: str) -> str:
    """Return the <option> elements of the playground's menu of protocols, grouped under their subjects' headings."""
    options_by_heading = {tr("Protocols"): ""}  # This group comes first.
    for name, board in free_boards().items():
        selected_attribute = " selected" if name == selected else ""
        option = f'<option value="{name}"{selected_attribute}>{escape(translated(board.title))}</option>'
        subject = descriptor(name.partition(":")[0])
        heading = escape(translated(subject.board_group)) if subject.board_group else tr("Protocols")
        options_by_heading[heading] = options_by_heading.get(heading, "") + option
    groups = [f'<optgroup label="{heading}">{options}</optgroup>' for heading, options in options_by_heading.items()]
    return "".join(groups)


def legend_script() -> str:
    """Return the script that gives `player/legend.js` a sample and the meaning of each mark in the pictures."""
    entries = []
    for name, meaning in meanings().items():
        sample = f'<svg class="board" viewBox="-2 -2 34 20" aria-hidden="true">{sample_of(name).svg}</svg>'
        entries.append((sample, meaning))
    return data_script("legend", {"marks": entries})


def with_stop(title: str) -> str:
    """Return a title as the first sentence of a caption: with a period, unless it is a question."""
    return title if title.endswith(("?", "\N{FULLWIDTH QUESTION MARK}")) else title + tr(".")


@lru_cache(maxsize=1 << 10)
def _at_rest(_language: str, name: str, file: str, has_quiz: bool) -> str:
    """Return the static HTML that a screen shows until the player has started, or without JavaScript.

    It has the round on which the player will rest. If the poster shows more than that, a closed fold follows, and the
    style sheet shows the poster while that fold is open.
    """
    deck = _deck_of_story(name)
    slide = deck.slide(resting_round(deck, has_quiz))
    poll = slide.question if has_quiz else None
    suffix = _suffix_of_round(name, slide.at)
    if not suffix and not poll:
        return ""  # The poster shows this very round.
    image = poster_picture(slide, file + suffix, alt="")  # The words below it say what it shows.
    words = f"<p>{escape(slide.narration)}</p>"
    if slide.at > 0:  # The sentence of the start only says that nothing has happened yet.
        words = f"<p><strong>{escape(slide.headline or slide.sentence)}</strong></p>{words}"
    fold_label = tr("Whole run") if _still_of_story(name) else ""
    if poll:
        words += f"<p><strong>{escape(poll.question)}</strong> {escape(' / '.join(poll.answers))}</p>"
        fold_label = tr("Show the answer")
    # Unless this tag begins a line, Markdown takes its end for that of a folded box around the figure.
    fold = f'\n<details class="story-reveal"><summary>{fold_label}</summary></details>' if fold_label else ""
    return f'<div class="story-rest">{image}{words}</div>{fold}'


def _suffix_of_round(name: str, number: int) -> str:
    """Return what the files with the picture of a round add to the poster's name: nothing, if the poster shows it."""
    is_on_poster = not _still_of_story(name) and number == cover_of(_deck_of_story(name)).result_round
    return "" if is_on_poster else f".round-{number}"


def _poster(name: str, file: str, has_quiz: bool) -> str:
    """Return the static HTML that replaces the player on paper, and that a reader without JavaScript can unfold.

    It has the story's quiz question, if there is one, then a picture, and then the answer. The picture is the still
    picture of the whole run, whose numbered notes tell the story. If the story has none, it is the picture of one
    round, with that round's narration below it. `file` is the path of the picture without its suffix.
    """
    return _poster_in(language(), name, file, has_quiz)


@lru_cache(maxsize=1 << 10)
def _poster_in(_language: str, name: str, file: str, has_quiz: bool) -> str:
    """A poster is small but takes long to make, and lectures show the same stories as the chapters."""
    deck = _deck_of_story(name)
    still = _still_of_story(name)
    cover = cover_of(deck)
    if still:
        description = "; ".join(in_words(still))
        drawings = _drawings_of_still(name)
        html = _picture(file, description, drawings[WIDE].height, drawings[NARROW].height)
    else:
        html = poster_picture(deck.slide(cover.result_round), file, alt=tr("The board of the decisive round"))
    if has_quiz and cover.question_round is not None and (poll := deck.slide(cover.question_round).question):
        answer = escape(tr("Answer: {answer}", answer=poll.answers[poll.right]))  # the right one
        question = f"<p>{escape(deck.narration(cover.question_round))} <strong>{escape(poll.question)}</strong></p>"
        html = f'{question}{html}<p class="story-answer">{answer}</p>'
    if not still:
        html += f"<p><strong>{escape(cover.sentence)}</strong> {escape(cover.narration)}</p>"
    return f'<div class="story-picture">{html}</div>'


def poster_picture(slide: Slide, file: str, alt: str) -> str:
    """Return a <picture> that shows the wide or the narrow SVG file of a slide, whichever fits the window."""
    return _picture(file, alt, picture(slide, WIDE).height, picture(slide, NARROW).height)


def _picture(file: str, alt: str, wide_height: int, narrow_height: int) -> str:
    """Return a <picture> that loads FILE.narrow.svg on a phone, and FILE.svg otherwise."""
    return (
        f'<picture><source media="screen and (max-width: {PHONE_WIDTH}px)" srcset="{file}.narrow.svg" '
        f'width="{NARROW.width}" height="{narrow_height}">'
        f'<img src="{file}.svg" width="{WIDE.width}" height="{wide_height}" loading="lazy" alt="{escape(alt)}">'
        "</picture>"
    )


def figure_files(name: str, *options: str) -> dict[str, str]:
    """Return the contents of the files that a story's figure loads, by their paths relative to the page.

    The `options` are not used. A page passes the same arguments to this function as to `figure`.
    """
    stem = f"{FOLDER}/{file_stem(name)}"
    deck = _deck_of_story(name)
    cover = cover_of(deck)
    drawings = _drawings_of_still(name)
    player_data = export_deck(deck)
    files = {}
    for size_name, suffix, size in (("wide", "svg", WIDE), ("narrow", "narrow.svg", NARROW)):
        if drawings:
            # The still picture of the whole run is written twice. In the player's copy, a click on an event opens the
            # round of that event. The other copy is a plain image file.
            clickable_svg = svg_of(drawings[size], round_of=partial(_round_of, deck))
            player_data.setdefault("still", {})[size_name] = clickable_svg
            files[f"{stem}.{suffix}"] = svg_of(drawings[size], standalone=True)
        else:
            files[f"{stem}.{suffix}"] = svg(deck.slide(cover.result_round), size, standalone=True)
        for number in {resting_round(deck, has_quiz=True), resting_round(deck, has_quiz=False)}:
            if of_round := _suffix_of_round(name, number):
                files[f"{stem}{of_round}.{suffix}"] = svg(deck.slide(number), size, standalone=True)
    files[f"{stem}.rounds.js"] = rounds_script(name, player_data)
    if language() == "en":
        # The steps are the same in all languages, so only the English site has these files.
        # A figure shows an empty dict as {}, and not as the "dict()" of a trace.
        steps = _compact_json(story(name)).replace(EMPTY_MAPPING, "{}")
        files[f"{stem}.js"] = _packed_script(name, steps)
        files[f"{stem}.txt"] = performed(name).text()
    return files


def _round_of(deck: Deck, step_count: int) -> int:
    """Return the number of the round that shows the step with the index ``step_count - 1``, or 0 if no round does.

    `Deck.round_of` differs: it waits until all earlier steps are shown, too, and some of those may be in later rounds.
    """
    step_index = step_count - 1
    for number, deck_round in enumerate(deck.rounds):
        if step_index in deck_round.numbers:
            return number
    return 0


def rounds_script(name: str, deck: dict[str, Any]) -> str:
    """Return an exported deck as the script that the page's `fetchRounds` loads."""
    return data_script(f"{name} rounds", _with_shared_lines(deck))


def data_script(name: str, data: object) -> str:
    """Wrap data in a script, because a page that was opened as a local file is not allowed to load JSON."""
    return _packed_script(name, _compact_json(data))


def _compact_json(data: object) -> str:
    return json.dumps(data, separators=(",", ":"))


def _packed_script(name: str, json_text: str) -> str:
    """Return a script that unpacks its own data. It has an eighth of the size, even on a host that compresses nothing.

    The header has no time in it, so a figure that has not changed keeps its checksum, and no offline copy fetches it.
    """
    packed = gzip.compress(json_text.encode(), compresslevel=6, mtime=0)  # Level 9 is 4% smaller and much slower.
    in_base64 = base64.b64encode(packed).decode()
    return f'ConsensusLab.receive({json.dumps(name)},({UNPACKING})(atob("{in_base64}")));\n'


def _with_shared_lines(deck: dict[str, Any]) -> dict[str, Any]:
    """Compress a deck's pictures, most of whose lines of SVG occur again in the next picture.

    Each distinct line is stored once under "lines", and each picture becomes a list of indexes into that list.
    """
    index_of_line: dict[str, int] = {}
    indexes_of_long_line: dict[str, list[int]] = {}  # The lines recur before they are cut, too.
    for deck_round in deck["rounds"]:
        for pictures in filter(None, (deck_round, deck_round.get("details"))):
            for size in ("wide", "narrow") if "narrow" in pictures else ("wide",):
                indexes: list[int] = []
                for long_line in pictures[size].split("\n"):
                    if long_line not in indexes_of_long_line:
                        lines = _cut_around_texts(long_line)
                        indexes_of_long_line[long_line] = [
                            index_of_line.setdefault(line, len(index_of_line)) for line in lines
                        ]
                    indexes += indexes_of_long_line[long_line]
                pictures[size] = indexes
    return deck | {"lines": [_with_single_quotes(line) for line in index_of_line]}


def _cut_around_texts(svg_line: str) -> list[str]:
    """Cut a line of a picture further for storing. Each text is a line, because the same words come again and again."""
    if "text" not in svg_line:
        return [svg_line]
    with_breaks_after_texts = END_OF_TEXT.sub("</text>\n", svg_line)
    return with_breaks_after_texts.replace("<text", "\n<text").split("\n")


def _with_single_quotes(svg_line: str) -> str:
    """Put the attributes in single quotes, which need no backslash in JSON. Their values have both kinds escaped."""
    if svg_line.startswith("<") and not QUOTE_AFTER_TAG.search(svg_line):  # as in nearly all lines
        return svg_line.replace('"', "'")
    return re.sub(r"<[^<>]*", lambda tag: tag[0].replace('"', "'"), svg_line)


def style_sheet() -> str:
    """Return the CSS of all boards. The dark colors apply only on a screen, so paper always gets the light ones."""
    light_colors = variables("body", dark=False)
    dark_colors = variables("[data-md-color-scheme=slate]", dark=True)
    return light_colors + "@media screen{" + dark_colors + "}" + rules()


def file_stem(name: str) -> str:
    """Return the name of a story in a form that can be part of a file name."""
    return name.replace("/", ".")


def anchor(name: str, on_page: Sequence[str] = ()) -> str:
    """Return a figure's id on a page with these stories, such as story-commits for ``two-phase-commit/commits``."""
    return f"story-{_name_in_ids(name, on_page)}"


def _name_in_ids(name: str, on_page: Sequence[str]) -> str:
    """Return the part of a figure's id that names its story, such as ``commits`` for ``two-phase-commit/commits``.

    If an earlier story on the page has the same short name, the protocol is kept, as in ``zab-primary-order``.
    """
    short_name = name.rpartition("/")[2]
    with_same_name = [other for other in on_page if other.rpartition("/")[2] == short_name]
    if with_same_name and with_same_name[0] != name:
        return name.replace("/", "-")
    return short_name


def scenario_list(name: str, *, on_page: Sequence[str] = ()) -> str:
    """Return a Markdown table of all stories of the protocol `name`, which links to their figures."""
    protocol(name)  # This raises an error for an unknown protocol.
    lines = [f"| {tr('Story')} | {tr('Its name in the laboratory')} |", "|---|---|"]
    for story_name in scenario_files():
        if story_name.startswith(f"{name}/"):
            title = translated(load_scenario(story_name).title)
            lines.append(f"| [{title}](#{anchor(story_name, on_page)}) | `{story_name}` |")
    return "\n".join(lines)
