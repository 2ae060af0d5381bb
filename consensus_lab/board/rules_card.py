"""A protocol's rules card, which sums up its rules as "when, then" rows, and the tables that show such a card.

The card is the file `teaching/card.txt`, and `card.zh.txt` beside it is its translation. The guide to the protocols
has the format. A row may end with the names of the rules that implement it. Readers never see those names: they are
there for tests/protocols/test_cards.py.

A variant of the protocol may have a card for the rules that it changes, such as `card-quorum.txt`.
"""

import re
import textwrap
from html import escape
from pathlib import Path
from typing import NamedTuple

from consensus_lab.board.text import printable
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import language, tr
from consensus_lab.plugins.descriptor import descriptor, descriptors
from consensus_lab.user_code.user_files import read_text, suggest

MARKED = re.compile(r"`(?P<code>[^`]+)`|\*(?P<emphasis>[^\s*`](?:[^*`]*[^\s*`])?)\*")
"""The only markup in a cell: `code` and *emphasis*."""
HANDOUT_WIDTH = 120


class Table(NamedTuple):
    """A table of texts. The first cell of a row says what the row is about. `head` may name the columns."""

    caption: str
    rows: list[tuple[str, ...]]
    head: tuple[str, ...] = ()


def card_file(name: str, variant: str = "") -> Path | None:
    """The file with a protocol's rules card, in the reader's language if it is translated. None if it has no card."""
    subject = descriptor(name)
    stem = f"card-{variant}" if variant else "card"
    return subject.material(f"{stem}.{language()}.txt") or subject.material(f"{stem}.txt")


def rules_card(name: str, variant: str = "") -> tuple[str, list[Table]]:
    """Read a protocol's rules card, and return its title and a table for each of its parts. Raises BadInput."""
    file = card_file(name, variant)
    if file is None:
        with_cards = [subject.name for subject in descriptors() if card_file(subject.name)]
        wanted = f"{name} {variant}".strip()
        raise BadInput(tr("{name} has no rules card; {others}", name=wanted, others=suggest(name, with_cards)))
    title = name
    parts: list[Table] = []
    for number, raw_line in enumerate(read_text(file).split("\n"), 1):
        # A Chinese keyboard types the separator in full width.
        line = printable(" ".join(raw_line.split())).replace("｜", "|")
        first_word, _, rest = line.partition(" ")
        if first_word == "title:":
            title = rest
        elif first_word == "part":
            parts.append(Table(caption=rest, rows=[]))
        elif first_word == "-" and parts and rest.count("|") in (1, 2):
            when, then, *_rule_names = rest.split("|")
            parts[-1].rows.append((when.strip(), then.strip()))
        elif line and not line.startswith(("#", "classes:", "beyond:")):  # those two keys are only for the tests
            form = "- WHEN | THEN | RULES" if parts else "part HEADING"
            error = tr("this line must read '{form}'", form=form)
            raise BadInput(tr("{path}, line {line}: {error}", path=file, line=number, error=error))
    return title, parts


def plain(cell: str) -> str:
    """The text of a cell without its markup."""
    return MARKED.sub(lambda match: match["code"] or match["emphasis"], cell)


def table_html(table: Table) -> str:
    """A table as HTML. All text is escaped, because it may come from a teacher's file."""
    caption = _element("caption", table.caption) if table.caption else ""
    head = ""
    if table.head:
        head_cells = "".join(_element("th", text) for text in table.head)
        head = f"<thead><tr>{head_cells}</tr></thead>"
    body = ""
    for first, *others in table.rows:
        cells = _element("th", first) + "".join(_element("td", text) for text in others)
        body += f"<tr>{cells}</tr>"
    return f'<table class="rules-part">{caption}{head}<tbody>{body}</tbody></table>'


def _element(tag: str, text: str) -> str:
    content = MARKED.sub(_markup_as_html, escape(text))
    # The search index drops the tags of a table. Without the space, it would join the words of neighboring cells.
    return f"<{tag}>{content}</{tag}> "


def _markup_as_html(match: re.Match[str]) -> str:
    if match["code"]:
        return f"<code>{match['code']}</code>"
    return f"<em>{match['emphasis']}</em>"


def card_anchor(variant: str = "") -> str:
    """The anchor of a rules card in its chapter."""
    return f"rules-card-{variant}" if variant else "rules-card"


def card_html(name: str, variant: str = "") -> str:
    """A protocol's rules card as HTML, for its chapter."""
    title, parts = rules_card(name, variant)
    anchor = escape(card_anchor(variant))
    heading = f'<p class="rules-card-title">{escape(title)}</p>'
    return "\n".join([f'<div class="rules-card" id="{anchor}">', heading, *map(table_html, parts), "</div>"])


def card_markdown(name: str, variant: str = "") -> str:
    """The parts of a rules card as Markdown, for a handout. They are lists, because an editor can't wrap a table."""
    _title, parts = rules_card(name, variant)
    paragraphs = []
    for part in parts:
        paragraphs.append(f"**{part.caption}**")
        paragraphs.append("\n".join(_list_item(when, then) for when, then in part.rows))
    return "\n\n".join(paragraphs)


def _list_item(when: str, then: str) -> str:
    """One row of a card, with its rule indented below its case. Chinese has no spaces at which a line may break."""
    if language() == "zh":
        return f"- {when}\n    - {then}"
    wrapper = textwrap.TextWrapper(
        HANDOUT_WIDTH, initial_indent="    - ", subsequent_indent="      ", break_on_hyphens=False
    )
    return f"- {when}\n{wrapper.fill(then)}"
