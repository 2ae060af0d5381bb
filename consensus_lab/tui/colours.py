"""The colors of the stepping screen, computed for each theme so that all text can be read.

A color only repeats what a sign and a label say already. The hues are those of Okabe and Ito (2008), which people with
any kind of color vision can tell apart. Each hue is made lighter or darker until it stands out from every background
of the theme: text by a contrast of 4.5, and lines by 3, as WCAG 2.2 asks for.
"""

from functools import cache

from rich.style import Style
from textual.color import BLACK, WHITE, Color
from textual.theme import BUILTIN_THEMES, Theme

HUES = {
    "sky": "#56b4e9",
    "green": "#2fc49b",
    "yellow": "#d8c832",
    "purple": "#d585b4",
    "orange": "#ec9f20",
    "vermilion": "#f06a35",
    "blue": "#7f8cf0",
}
MESSAGES = ("sky", "green", "purple", "blue", "yellow")
"""The classes of messages take these hues in turn (see `Labels.colour`). Orange is kept for timers."""

# For each use of a color, the name of its hue and the attributes of its text.
STYLE_BY_USE = {
    "": ("text", ""),
    "text": ("text", ""),
    "dim": ("dim", ""),
    "lane": ("lane", ""),
    "strong": ("strong", "bold"),
    "timer": ("orange", "bold"),
    "disk": ("purple", "bold"),
    "client": ("strong", "bold"),
    "repair": ("green", "bold"),
    "fault": ("vermilion", "bold"),
    "decided": ("yellow", "bold"),
    "changed": ("yellow", "bold"),
    "holds": ("green", ""),
    "violated": ("vermilion", "bold"),
    "narration": ("text", ""),
    "key": ("sky", "bold"),
}

# The lowest contrast ratios that are allowed for text and for lines.
OF_TEXT = 4.5
OF_LINES = 3.0


class Colours:
    """The styles of one theme, by their use: ``colours["fault"]``, ``colours["message 2"]``."""

    def __init__(self, theme: Theme) -> None:
        palette = theme.to_color_system().generate()
        self.of_terminal = palette["background"].startswith("ansi")
        """Whether the theme uses the terminal's own colors. Then we know only whether it is dark or light."""
        if self.of_terminal:
            self.background = BLACK if theme.dark else WHITE
            self.foreground = self.background.inverse
        else:
            self.background = Color.parse(palette["background"])
            self.foreground = Color.parse(palette["foreground"])

        # Text also stands on these two backgrounds: that of the bars, and that of the line at the cursor.
        self.bar = self.background.blend(self.foreground, 0.08)
        self.pointed = self.background.blend(Color.parse(HUES["sky"]), 0.2)
        self.strong = BLACK if self.background.brightness > 0.5 else WHITE  # the color that stands out most

        readable_hues = {name: self.readable(Color.parse(hue)) for name, hue in HUES.items()}
        readable_hues["strong"] = self.strong
        readable_hues["text"] = self.readable(self.foreground)
        readable_hues["dim"] = self.readable(self.background.blend(self.foreground, 0.5))
        readable_hues["lane"] = self.readable(self.background.blend(self.foreground, 0.3), OF_LINES)
        self.hues = {name: hue.hex6 for name, hue in readable_hues.items()}
        """Each hue in a shade that can be read on all three backgrounds."""
        self.cursor = Style(bgcolor=self.pointed.hex6)
        """The style of the line at the cursor. Its marker ▸ says the same without color."""

    def readable(self, hue: Color, least: float = OF_TEXT) -> Color:
        """Blend a hue toward black or white, in steps of 5%, until it has this contrast with every background."""
        backgrounds = (self.background, self.bar, self.pointed)  # plain, of a bar, and of the line at the cursor
        for twentieths in range(21):
            shade = hue.blend(self.strong, twentieths / 20)  # `strong` is black or white, whichever stands out more
            if all(contrast(shade, background) >= least for background in backgrounds):
                return shade
        return self.strong

    def __getitem__(self, use: str) -> Style:
        """Return the style for a use such as "fault", or "message 2" for the third class of messages."""
        first_word, _, message = use.partition(" ")
        if first_word == "message":
            # A message for which no process has a rule has no number, so we make one from its name.
            number = int(message) if message.isdecimal() else sum(message.encode())
            hue = MESSAGES[number % len(MESSAGES)]
            return Style.parse(self.hues[hue])
        hue, attributes = STYLE_BY_USE[use]
        return Style.parse(f"{attributes} {self.hues[hue]}")

    def variables(self) -> dict[str, str]:
        """The variables that the style sheet `stepping.tcss` uses."""
        return {
            # A theme that uses the terminal's own colors gets no background for its bars.
            "screen-bar": "transparent" if self.of_terminal else self.bar.hex6,
            "screen-text": self.hues["text"],
            "screen-dim": self.hues["dim"],
            "screen-line": self.hues["lane"],
            "screen-focus": self.hues["sky"],
            "screen-key": self.hues["sky"],
            "screen-strong": self.hues["strong"],
        }


@cache
def colours_of(theme: str) -> Colours:
    return Colours(BUILTIN_THEMES[theme])


def contrast(one: Color, other: Color) -> float:
    """The contrast ratio of two colors as WCAG 2.2 defines it, from 1 (equal) to 21 (black on white)."""
    darker, lighter = sorted((_luminance(one), _luminance(other)))
    return (lighter + 0.05) / (darker + 0.05)


def _luminance(color: Color) -> float:
    """The relative luminance as WCAG 2.2 defines it, from 0 (black) to 1 (white)."""
    red, green, blue = map(_linear, color.normalized)
    return 0.2126 * red + 0.7152 * green + 0.0722 * blue


def _linear(channel: float) -> float:
    """Undo the gamma encoding of one sRGB channel."""
    if channel <= 0.04045:
        return channel / 12.92
    return float(((channel + 0.055) / 1.055) ** 2.4)
