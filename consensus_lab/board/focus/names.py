"""With details, each arrow carries the name that its message has in the books and in the code, such as PreCommit."""

from dataclasses import replace

from consensus_lab.board.slide import Arrow, Scene
from consensus_lab.board.text import width_of

LONGEST_TOKEN = 24
"""A user's values can be of any length. A wider label is not tried."""


def with_technical_names(scene: Scene) -> Scene:
    return replace(scene, arrows=tuple(map(_named, scene.arrows)))


def _named(arrow: Arrow) -> Arrow:
    """If a line is too short, its token first loses the message's fields. The plain words are the last resort."""
    name = arrow.technical_name
    plain = arrow.token
    if arrow.label.startswith(f"{name}("):  # It has the names of its fields, and can't be cut.
        texts = [arrow.label, name]
    elif arrow.label.split(" ")[0] == name:
        without_remark, _, _ = arrow.label.partition(" (")
        with_first_field = " ".join(without_remark.split(" ")[:2])
        has_number = any(letter.isdigit() for letter in with_first_field)  # Half of "term 2" would say nothing.
        texts = [arrow.label, without_remark, with_first_field if has_number else name, name]
    elif arrow.is_earlier:  # Both the name and the plain words would make an aside wider than the round's event.
        return arrow
    else:  # The name alone would hide what matters, such as whether a reply says yes or no.
        texts = [f"{name} {plain.text}".strip()]
    # A remark such as "delayed:" stays, but a label that is part of the plain words goes with them.
    remark = "" if plain.label == arrow.plain_label else plain.label
    fitting = [text.rstrip(",") for text in dict.fromkeys(texts) if width_of(text) <= LONGEST_TOKEN]
    token, *shorter = [*(plain._replace(text=text, label=remark) for text in fitting), plain]
    return arrow._replace(token=token, shorter_tokens=tuple(shorter))
