"""The colours of the tones of `kernel.picture`, for both renderers."""

COLOURS: dict[str, tuple[str, str]] = {  # on a light ground, and on a dark one
    "ground": ("#fdfcf9", "#14181f"),
    "faint": ("#b0b8c4", "#586477"),
    "ink": ("#1d2530", "#e9edf2"),
    "grey": ("#475160", "#b6c0ce"),
    "red": ("#c92f2f", "#ff7a70"),
    "blue": ("#1f62c9", "#6cb2ff"),
    "green": ("#1b7a45", "#5fd394"),
    "amber": ("#a84d08", "#f5bd4f"),
    "teal": ("#08757f", "#4fd0d6"),
    "violet": ("#7444c4", "#bd9cff"),
    "pink": ("#a8327f", "#f79ad3"),
    "olive": ("#5f6b00", "#d3e05a"),
    "brown": ("#7a5236", "#d9b096"),
}
