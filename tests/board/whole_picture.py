"""Whether a slide is a whole picture in a small window, in which nothing covers anything else."""

from consensus_lab.board.slide import Arrow
from consensus_lab.board.terminal import draw
from consensus_lab.board.terminal.canvas import Area
from consensus_lab.board.terminal.nodes import name_in_box
from consensus_lab.board.text import width_of
from consensus_lab.language.line_breaks import letter_width
from consensus_lab.language.sentences import tr

OF_A_LINE = set("─│━╌┃┊┏╭┓╮┗╰┛╯┣├┫┤┳┬┻┴╋┼" + "▶◀▲▼▷◁△▽▸◂⊘✂✗")


def cells_of(drawing):
    """The characters of each line, with an empty text for the second cell of a wide character."""
    lines = []
    for line in drawing.lines:
        letters = "".join(span.text for span in line)
        lines.append([cell for letter in letters for cell in [letter, ""][: letter_width(letter)]])
    return lines


def text_in(cells, area):
    return "\n".join("".join(line[area.left : area.right]) for line in cells[area.top : area.bottom])


def cells_in(spot):
    return {(x, y) for x in range(spot[0], spot[0] + spot[2]) for y in range(spot[1], spot[1] + spot[3])}


def covered_lines(drawing):
    """The cells on the way of a message that show neither its line nor a token, or that lie in a node's box."""
    cells = cells_of(drawing)
    of_messages = [spot for spot in drawing.spots if spot.what is None or isinstance(spot.what, Arrow)]
    in_boxes = {cell for spot in drawing.spots if isinstance(spot.what, str) for cell in cells_in(spot)}
    in_tokens = set()
    for token in (spot for spot in of_messages if spot.width > 1):
        text = text_in(cells, Area(*token[:4])).strip("◀━▶")
        if text[:1] + text[-1:] not in ("()", "[]"):
            yield f"a token is covered: {text!r}"
        if not in_tokens.isdisjoint(cells_in(token)):
            yield f"the token {text!r} overlaps another"
        in_tokens |= cells_in(token)
    for x, y in sorted({cell for spot in of_messages for cell in cells_in(spot)}):
        if (x, y) in in_boxes:
            yield f"a line runs through a node in row {y}"
        elif (x, y) not in in_tokens and cells[y][x] not in OF_A_LINE:
            yield f"{cells[y][x]!r} covers a line in row {y}"


def broken_boxes(slide, drawing):
    """The nodes whose boxes overlap another, lack a corner, or hold something other than their names."""
    cells = cells_of(drawing)
    boxes = {spot.what: Area(*spot[:4]) for spot in drawing.spots if isinstance(spot.what, str)}
    taken = set()
    for card in slide.scene.cards:
        box = boxes.get(card.name)
        if box is None:
            yield f"{card.name} is not in sight"
            continue
        own = cells_in(box)
        if not taken.isdisjoint(own):
            yield f"the box of {card.name} overlaps another"
        taken |= own
        inside = "".join(text_in(cells, box).split()).strip("╭─╮│╰╯╌╎▗▄▖▐▌▝▀▘┏━┓┃┗┛[]★")
        if inside != name_in_box(card.name).replace(" ", "") or text_in(cells, box)[0] == " ":
            yield f"the box of {card.name} shows {text_in(cells, box)!r}"


def flaws(slide, width=80, height=24):
    """What is wrong with the drawing of a slide; empty if nothing is.

    The canvas refuses to write on a cell that is in use, so an overlap of texts shows as one that is left out. Lines
    are drawn around whatever is there, so we follow them cell by cell.
    """
    drawing = draw(slide, width, height, keys="q")
    text = drawing.plain()
    found = []
    if len(drawing.lines) > height:
        found.append(f"it needs {len(drawing.lines)} lines")
    if max(map(width_of, text.splitlines())) > width:
        found.append("it is too wide")
    if drawing.overflow:
        found.append("a text is left out")
    if tr("The window is too narrow for this picture.") in text:
        return [*found, "the window is too narrow"]
    note = slide.scene.board.note.text
    if note.startswith(tr("The function for this board failed: {error}", error="")):
        found.append(note)
    return [*found, *broken_boxes(slide, drawing), *covered_lines(drawing)]
