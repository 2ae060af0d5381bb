"""What every SVG picture is made of: elements, sizes, the style sheet, and measured text.

Each element is a line of SVG. Most come again in every round, so they are cached.
"""

import re
import unicodedata
from collections.abc import Iterable, Iterator
from functools import lru_cache
from html import escape
from math import atan2, ceil, degrees
from typing import NamedTuple

from consensus_lab.board.legend import COLOURS
from consensus_lab.presentation.picture import Chip

Point = tuple[float, float]


class Box(NamedTuple):
    left: float
    top: float
    right: float
    bottom: float

    @property
    def width(self) -> float:
        return self.right - self.left

    @property
    def height(self) -> float:
        return self.bottom - self.top

    @property
    def middle(self) -> Point:
        return (self.left + self.right) / 2, (self.top + self.bottom) / 2


def around(x: float, y: float, width: float, height: float) -> Box:
    return Box(x - width / 2, y - height / 2, x + width / 2, y + height / 2)


@lru_cache(maxsize=1 << 13)
def write(words: Block, x: float, y: float, classes: str, align: float = 0.5) -> str:
    """Lines around the height `y`. They begin at `x` if `align` is 0, and end there if it is 1."""
    parts, step = [], line_height(words.size)
    for at, line in enumerate(words.lines):
        wide, body = width_of(line, words.size, words.bold), escape(line, quote=False)
        base = y - words.height / 2 + (at + 0.5) * step + words.size * 0.35
        parts.append(
            f'<text class="{classes}{" bold" * words.bold}" x="{x - wide * align:.0f}" y="{base:.0f}" '
            f'font-size="{words.size}" textLength="{wide}" lengthAdjust="spacingAndGlyphs">{body}</text>'
        )
    return "".join(parts)


def rectangle(box: Box, classes: str, radius: float = 6) -> str:
    return (
        f'<rect class="{classes}" x="{box.left:.0f}" y="{box.top:.0f}" width="{box.width:.0f}" '
        f'height="{box.height:.0f}" rx="{radius:.0f}"/>'
    )


def path(way: str, classes: str) -> str:
    return f'<path class="{classes}" d="{way}"/>'


def turned(way: str, classes: str, at: Point, behind: Point) -> str:
    """A small shape at the end of a line that comes from `behind`."""
    angle = degrees(atan2(at[1] - behind[1], at[0] - behind[0]))
    return f'<path class="{classes}" d="{way}" transform="translate({at[0]:.0f} {at[1]:.0f})rotate({angle:.0f})"/>'


def tip(at: Point, behind: Point, tone: str) -> str:
    """The head of an arrow."""
    return turned("M0 0l-9 -4v8z", f"tip {tone}", at, behind)


@lru_cache(maxsize=1 << 13)
def chip_in(box: Box, chip: Chip, words: Block) -> str:
    """A chip that fills the box. A sign in its corner says that it is new, or gone."""
    x, y = box.middle
    if chip.gauge is not None:
        track = around(x, y, box.width, 10)
        filled = track._replace(right=track.left + chip.gauge * track.width)
        return rectangle(track, f"plate {chip.tone}", 2) + rectangle(filled, f"solid {chip.tone}", 2)
    if chip.look == "plain":  # it only keeps the line of its row away from its words
        shape = rectangle(around(x, y, words.width + 8, words.height), "plain") if words.lines else ""
    else:
        shape = rectangle(box, f"{chip.look} {chip.tone}", min(6, box.height / 3))
    if chip.look == "gone":
        shape += path(f"M{box.left + 3:.0f} {box.bottom - 3:.0f}L{box.right - 3:.0f} {box.top + 3:.0f}", "strike red")
    shape += write(words, x, y, "ground" if chip.look == "solid" else chip.tone)
    if chip.look != "plain" and words.lines and (chip.new or chip.look == "gone"):
        shape += corner_sign(box.right - 1, box.top + 1, chip.look == "gone")
    return f'<g class="new">{shape}</g>' if chip.new else shape


def corner_sign(x: float, y: float, gone: bool) -> str:
    """A plus for what is new, or a cross for what is gone."""
    stroke = "m-2 -2l4 4m0 -4l-4 4" if gone else "m-3 0h6m-3 -3v6"
    disc = rectangle(around(round(x), round(y), 10, 10), "solid red" if gone else "solid ink", 5)
    return disc + path(f"M{x:.0f} {y:.0f}{stroke}", "ground")


def opening(classes: str, size: Size, height: int, top: int = 0) -> str:
    """The tag of a picture, without its label and its closing bracket. `top` is the y of its upper edge."""
    box = f'viewBox="0 {top} {size.width} {height}" width="{size.width}" height="{height}"'
    return f'<svg xmlns="http://www.w3.org/2000/svg" class="{classes}" {box} role="img"'


def clean(text: str) -> str:
    """One line without the letters that XML forbids."""
    return text if text.isprintable() else " ".join(block(text, 1).lines)


# -- the two sizes, and the style sheet --------------------------------------------------------------------------------
# A tone is a class that sets `color` from a CSS variable.


class Size(NamedTuple):
    """The measures of a layout, in pixels. A picture is higher than `height` only if its board needs that."""

    width: int
    height: int
    margin: int
    font: int
    small: int  # badges, heads and labels
    least: int  # no text is smaller
    node: int  # the height of a node
    rim: int = 7  # the room for a timer around a node
    air: int = 7  # between two lanes, and between the outline of a lane and its contents

    @property
    def inner(self) -> int:
        """The width between the margins."""
        return self.width - 2 * self.margin

    @property
    def is_narrow(self) -> bool:
        """Whether the picture is laid out for a phone, or for something as small."""
        return self.width < 560


WIDE = Size(width=750, height=440, margin=14, font=16, small=14, least=13, node=40)
NARROW = Size(width=360, height=410, margin=8, font=13, small=12, least=11, node=28)

RULES = """\
.board{color:var(--board-ink);background:var(--board-ground);font-family:Arial,Helvetica,"Liberation Sans",sans-serif}
.board :is(text,tspan){fill:currentColor}
.board :is(path,rect){fill:none;stroke:currentColor;stroke-width:1.5;stroke-linejoin:round;stroke-linecap:round}
.board .bold{font-weight:700}
.board :is(.hollow,.dashed,.gone,.plate){fill:var(--board-ground)}
.board :is(.hollow,.way){stroke-width:2.2}
.board .plain{fill:var(--board-ground);stroke:none}
.board :is(.solid,.tip){fill:currentColor}
.board :is(.dashed,.gone,.broken){stroke-dasharray:5 4;stroke-linecap:butt}
.board .dotted{stroke-dasharray:1 5}
.board :is(.thin,.plate){stroke-width:1}
.board .thick{stroke-width:3}
.board .strike{opacity:.45}
.board .tinted{fill:currentColor;fill-opacity:.1}
.board .failure{color:var(--board-red)}
.board .span{fill:currentColor;fill-opacity:.25;stroke-width:1}
.board .filled{fill:currentColor;stroke:none}
.board .stroked{stroke-width:2.6}
.board .card{fill:var(--board-card);stroke:none}
.board .lane{fill:var(--board-card);stroke:var(--board-line);stroke-width:1}
.board .wash{fill:currentColor;fill-opacity:.08;stroke:none}
.board .warm{color:var(--board-timer)}
.board .lit{fill:var(--board-timer);fill-opacity:.04;stroke:var(--board-timer);stroke-width:3.5}
.board .tear{fill:var(--board-gap);stroke:none}
.board .member{fill:currentColor;fill-opacity:.1;stroke-width:1.8}
.board .contender{fill:currentColor;fill-opacity:.24;stroke-width:3.5}
.board .dial{stroke:var(--board-line);stroke-width:3.5;opacity:.5}
.board .clock{stroke:var(--board-timer);stroke-width:3.5;stroke-linecap:butt;opacity:.65}
.board .clock.urgent{opacity:1}
.board .slot{stroke:var(--board-line);stroke-width:1.3}
.board .hole{fill:var(--board-line);fill-opacity:.45;stroke:var(--board-line);stroke-width:1}
.board .glow{stroke:var(--board-mark);stroke-width:9}
.board .mark{fill:var(--board-mark);stroke:none}
.board .struck{stroke-width:1.8;opacity:.65}
.board .group{fill:currentColor;fill-opacity:.18;stroke-width:2.5}
.board .limit{stroke-width:2.4;stroke-dasharray:7 5;stroke-linecap:butt}
.board .ahead{stroke-width:2;stroke-dasharray:.1 7;opacity:.7}
.board .open{stroke-width:2;opacity:.7}
.board .link{stroke-width:7;opacity:.28}
.board .balloon{fill:var(--board-card);stroke-width:1.8}
.board .stake{fill:currentColor;fill-opacity:.13;stroke-width:3;stroke-dasharray:6 4;stroke-linecap:butt}
.board .quiet :is(.way,.ahead,.end){opacity:.35}
.board .quiet :is(.way,.hollow){stroke-width:1.1}
.board .quiet .hollow{stroke:var(--board-line)}
.board .quiet .token :is(text,path){opacity:.75}
@media screen{.board .bystander{opacity:.62}}
"""


SURFACES = {  # on a light ground, and on a dark one
    "card": ("#ffffff", "#20252f"),
    "line": ("#d3d6dc", "#3b4351"),
    "gap": ("#d2d6de", "#030406"),
    "timer": ("#f08c00", "#ffab2e"),
    "mark": ("#ffee94", "#57490a"),
}
"""The colors that no text has, and that a terminal does not need."""


def variables(selector: str, dark: bool) -> str:
    """The colors of the tones and the surfaces on a light or on a dark ground, for these elements."""
    declarations = [f"--board-{name}:{pair[dark]}" for name, pair in (COLOURS | SURFACES).items()]
    return f"{selector}{{{';'.join(declarations)}}}\n"


def rules() -> str:
    """How the parts of a picture look, whatever the ground."""
    return RULES + "".join(f".board .{tone}{{color:var(--board-{tone})}}" for tone in COLOURS) + "\n"


def style_element() -> str:
    """The whole style, for a picture in a file of its own."""
    dark = f"@media screen and (prefers-color-scheme:dark){{{variables('.board', True)}}}"
    return f"<style>{variables('.board', False)}{dark}{rules()}</style>"


# -- the width of a text, and where its lines end ----------------------------------------------------------------------
# No browser is at hand, so the widths are those of Arial. Each line is written with its `textLength`. A reader who has
# another font then sees it a little narrower or wider than that font would be, and never wider than the room that was
# kept for it.

_REGULAR = """278 278 355 556 556 889 667 191 333 333 389 584 278 333 278 278 556 556 556 556 556 556 556 556 556 556
278 278 584 584 584 556 1015 667 667 722 722 667 611 778 722 278 500 667 556 833 722 778 667 778 722 667 611 722 667 944
667 667 611 278 278 278 469 556 333 556 556 500 556 556 278 556 556 222 222 500 222 833 556 556 556 556 333 500 278 556
500 722 500 500 500 334 260 334 584"""
_BOLD = """278 333 474 556 556 889 722 238 333 333 389 584 278 333 278 278 556 556 556 556 556 556 556 556 556 556
333 333 584 584 584 611 975 722 722 722 722 667 611 778 722 278 556 722 611 833 722 778 667 778 722 667 611 722 667 944
667 667 611 333 278 333 584 556 333 556 611 556 611 556 333 611 611 278 278 556 278 889 611 611 611 611 389 556 333 611
556 778 556 556 500 389 280 389 584"""


class _LetterWidths(dict[str, int]):
    """Thousandths of the font's size for each letter. The width of one that the table lacks is guessed once."""

    def __init__(self, table: str) -> None:
        super().__init__({chr(code): int(wide) for code, wide in enumerate(table.split(), 32)})
        self.update(dict.fromkeys("·‹›‘’", 333))

    def __missing__(self, letter: str) -> int:
        self[letter] = _guess(letter)
        return self[letter]


WIDTHS = [_LetterWidths(_REGULAR), _LetterWidths(_BOLD)]
"""For regular and for bold letters."""
CHINESE = "\u2e80-\u9fff\uff00-\uffef"
WORD = re.compile(rf" ?[（“]?(?:[{CHINESE}]|[^ {CHINESE}]+)[，。、；：！？）”]*")
"""What stays on one line, with the space before it. A Chinese line may end anywhere but before punctuation."""
HAN = "\u4e00-\u9fff"
PARENTHESIS = r"（[^（）]{1,8}）"
UP_TO_PARTICLE = rf"[{HAN}]*?[的了]|[{HAN}]+"
PHRASE = re.compile(rf" ?(?:{PARENTHESIS}|[（“]?(?:{UP_TO_PARTICLE}|[{CHINESE}]|[^ {CHINESE}]+))[，。、；：！？）”]*")
"""What stays on one line of a label if it fits: a short parenthesis, or Chinese characters up to a particle.

In a label of two or three short lines, a break inside a Chinese word is much harder to read than in a paragraph.
"""
WIDEST_LABEL = 14
"""Text whose lines have room for more Chinese characters than this is treated as a paragraph."""
JOINT = re.compile(r"[^/_,.=-]*[/_,.=-]*")
LEADING = 1.25


class Block(NamedTuple):
    lines: tuple[str, ...]
    size: int
    bold: bool
    width: int
    height: int


@lru_cache(maxsize=1 << 14)
def width_of(text: str, size: int, bold: bool = False) -> int:
    """The width of one line in pixels."""
    return ceil(_thousandths(text, bold) * size / 1000)


def _thousandths(text: str, bold: bool) -> int:
    """The width of a text in thousandths of the font's size. Unlike pixels, these add up without rounding."""
    return sum(map(WIDTHS[bold].__getitem__, text))


def _guess(letter: str) -> int:
    if unicodedata.combining(letter):
        return 0
    if unicodedata.east_asian_width(letter) in "WF":
        return 1000
    return 640 if letter.isalpha() else 860


def line_height(size: int) -> int:
    """From one line to the next."""
    return ceil(size * LEADING)


@lru_cache(maxsize=1 << 14)
def block(text: str, size: int, bold: bool = False, room: int = 10_000, limit: int = 0) -> Block:
    """The text in lines of at most `room` pixels. A longer word stays whole and makes the block wider.

    Only a word that is wider than `limit`, too, continues on the next line, because no picture could hold it.
    """
    whole = _in_one_line(text, size, bold)
    if whole.width <= room or not whole.lines:
        return whole
    most = room * 1000 // size  # the room in thousandths of the font's size
    lines: list[str] = []
    widths: list[int] = []
    for word, width in _unbroken_pieces(whole.lines[0], size, bold, room, max(limit, room)):
        if lines and widths[-1] + width <= most:
            lines[-1] += word
            widths[-1] += width
        else:
            lines.append(word.lstrip())
            widths.append(_thousandths(lines[-1], bold))
    widest = ceil(max(widths) * size / 1000)
    return Block(tuple(lines), size, bold, widest, len(lines) * line_height(size))


@lru_cache(maxsize=1 << 12)
def _in_one_line(text: str, size: int, bold: bool) -> Block:
    """The text without any break. Most texts look like this in all the rooms that a layout tries."""
    line = " ".join(text.split())
    if not line:
        return Block((), size, bold, 0, 0)
    if not line.isprintable():
        line = "".join(letter if letter.isprintable() else "\ufffd" for letter in line)
    return Block((line,), size, bold, width_of(line, size, bold), line_height(size))


def _unbroken_pieces(text: str, size: int, bold: bool, room: int, limit: int) -> Iterable[tuple[str, int]]:
    """The pieces between which a line may end, each with its width in thousandths of the font's size."""
    is_paragraph = "。" in text or room > WIDEST_LABEL * size
    pieces: Iterable[str]
    if text.isascii() or is_paragraph:
        words, widest = _measured_words(text, bold)
        if widest * size <= limit * 1000:  # no word needs to be divided
            return words
        pieces = _words(text, size, bold, limit)
    else:
        pieces = _pieces_of_label(text, size, bold, room, limit)
    return [(piece, _thousandths(piece, bold)) for piece in pieces]


@lru_cache(maxsize=1 << 9)
def _measured_words(text: str, bold: bool) -> tuple[tuple[tuple[str, int], ...], int]:
    """The words of a text with their widths, and the greatest of these. They are the same in every room and size."""
    words = tuple((word, _thousandths(word, bold)) for word in WORD.findall(text))
    return words, max(width for _, width in words)


def _pieces_of_label(text: str, size: int, bold: bool, room: int, limit: int) -> Iterator[str]:
    """The phrases of a short Chinese text, or the words of those that are too wide."""
    for phrase in PHRASE.findall(text):
        if width_of(phrase.lstrip(), size, bold) <= room:
            yield phrase
            continue
        for group in _in_pairs(list(_words(phrase, size, bold, limit))):
            joined = "".join(group)
            stays_whole = not any(map(str.isascii, group)) and width_of(joined.lstrip(), size, bold) <= room
            yield from [joined] if stays_whole else group


def _in_pairs(characters: list[str]) -> list[list[str]]:
    """Guess the words of a Chinese phrase. Most have two characters, and one that is left over is often a suffix."""
    groups = [characters[start : start + 2] for start in range(0, len(characters), 2)]
    if len(groups) > 1 and len(groups[-1]) == 1:
        suffix = groups.pop()
        groups[-1] += suffix
    return groups


def _words(text: str, size: int, bold: bool, limit: int) -> Iterator[str]:
    for word in WORD.findall(text):
        if width_of(word.lstrip(), size, bold) <= limit:
            yield word
            continue
        for part in filter(None, JOINT.findall(word)):
            yield from [part] if width_of(part, size, bold) <= limit else re.findall(" ?.", part)
