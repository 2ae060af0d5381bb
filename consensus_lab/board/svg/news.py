"""What has happened in a round without any message. If nobody speaks, it takes the row of speech as a headline."""

from consensus_lab.board.focus.news import main_events, news_of_nodes
from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import FAILURE, Scene
from consensus_lab.board.svg.parts import NETWORK, Canvas, flow, text
from consensus_lab.board.svg.seats import side_of
from consensus_lab.board.svg.shapes import Box
from consensus_lab.board.svg.symbols import marked
from consensus_lab.language.sentences import tr


def news_of_network(scene: Scene) -> tuple[str, str]:
    """The words and the tone for the links that were repaired or cut in this round. A partition has its tear."""
    if scene.new_cuts and not scene.sides:
        return cuts_in_words(scene), FAILURE
    return scene.event, "green"


def draw_headline(canvas: Canvas, scene: Scene, place: Box) -> bool:
    """Draw the news in the row of speech, if that is empty and large enough. Return whether it was drawn."""
    if scene.bubble:
        return False
    size = canvas.size
    is_beyond_tear = any(side_of(node, scene) not in (0, None) for node in main_events(scene))
    news = [] if is_beyond_tear else [(words, "ink") for words in news_of_nodes(scene)]
    if scene.sides and scene.new_cuts:
        news.append((tr("The network splits."), FAILURE))
    news.append(news_of_network(scene))
    for font in (size.font + 4, size.font, size.least):
        pieces = [marked(text(words, font, tone, size.inner, bold=True, align=0.5)) for words, tone in news]
        headline = flow(pieces, size.inner, gap=24, align=0.5)
        if 0 < headline.height <= place.height - 2:
            x, y = place.middle
            canvas.put("headline", headline, x - headline.width / 2, y - headline.height / 2, NETWORK)
            return True
    return False
