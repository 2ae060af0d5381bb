"""Copies the protocols' rules cards into the lessons' handouts. `make handouts` runs this module."""

import re
from pathlib import Path

from consensus_lab.board.rules_card import card_markdown
from consensus_lab.grading.lessons import lessons
from consensus_lab.grading.tasks import CARD
from consensus_lab.language.catalogue import speaking


def handout_files() -> list[Path]:
    return [file for lesson in lessons() for file in sorted(lesson.folder.glob("*.md"))]


def with_current_cards(handout: Path) -> str:
    """The text of a handout, with each card as its source has it now, in the handout's language."""
    with speaking("zh" if handout.name.endswith(".zh.md") else "en"):
        return CARD.sub(_current_card, handout.read_text("utf-8"))


def _current_card(card: re.Match[str]) -> str:
    first_line, *_old_text, last_line = card[0].splitlines()
    return "\n\n".join([first_line, card_markdown(card["protocol"], card["variant"] or ""), last_line])


def main() -> None:
    for handout in handout_files():
        text = with_current_cards(handout)
        if text != handout.read_text("utf-8"):
            handout.write_text(text, "utf-8", newline="\n")
            print(f"Rewrote the card in {handout.parent.name}/{handout.name}")


if __name__ == "__main__":
    main()
