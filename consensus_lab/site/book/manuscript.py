"""Joins the built pages of the chapters into one page for print, so the book says just what the site says."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from html import escape
from itertools import groupby, product
from pathlib import Path
from string import Template
from urllib.parse import urljoin, urlsplit

from bs4 import BeautifulSoup

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg import NARROW, svg
from consensus_lab.language.sentences import language, tr
from consensus_lab.site.chapters import Chapter
from consensus_lab.site.figures import cover_of, performed
from consensus_lab.site.widgets._figures import slide_at, slides_of, widget_of

ONLY_ON_SCREEN = (
    ".headerlink, .md-content__button, .md-tags, .course-slides, .course-done, .course-onward, .story-text, "
    ".write-first summary, #practise, #practise + p, .practise, figure.shell, .story-asks .story-summary, script"
)
ANSWERS = "details.tip, .write-first"
CHAPTER = '<section class="md-typeset" id="{page}" style="page: {page}">{text}</section>'
PANELS = 3


def manuscript(folder: Path, chapters: Sequence[Chapter], address: str) -> str:
    """The book of the language whose pages are in `folder`. Links that leave it lead to the site at `address`.

    A page number is an empty ``<a data-page-of="ID">``, because only the printed book knows it.
    """
    contents, texts, answers, heads = [], [], [], []
    for path, its_chapters in groupby(chapters, key=lambda chapter: chapter.path):
        contents.append(f"<h2>{tr(path)}</h2>")
        for chapter in its_chapters:
            page = _parsed((folder / f"{chapter.page}.html").read_text(encoding="utf-8"))
            text = _parsed(page.select("article")[0].decode_contents())
            _fit_for_paper(text, chapter)
            _link(text, chapter.page, [each.page for each in chapters], address)
            title = f"{chapter.number}\N{EN SPACE}{text.select('h1')[0].text}"
            contents.append(_entry(chapter.page, title))
            if moved := "".join(_take_answers(text, chapter)):
                answers.append(f"<h2>{escape(title)}</h2>{moved}")
            heads.append(f"@page {chapter.page} {{@top-center {{content: {json.dumps(title, ensure_ascii=False)}}}}}")
            texts.append(CHAPTER.format(page=chapter.page, text=text))
    return Template(Path(__file__).with_suffix(".html").read_text(encoding="utf-8")).substitute(
        language=language(),
        styles="".join(map(str, page.select("link[rel=stylesheet]"))),
        heads="\n".join(heads),
        subtitle=tr("From two-phase commit to ZooKeeper"),
        cover=svg((deck := deck_of(performed("paxos/highest-wins"))).slide(deck.decisive)),
        preface=tr("Each figure shows rounds of a real run. On the site you can step through it, and change it."),
        address=escape(address),
        contents=f"<h1>{tr('Contents')}</h1>{''.join(contents)}{_entry('answers', tr('Answers'))}",
        chapters="\n".join(texts),
        answers=f"<h1>{tr('Answers')}</h1>{''.join(answers)}",
    )


def strip(name: str) -> str:
    """The decisive rounds of a story side by side: its question, the answer, and others that have narration."""
    deck = deck_of(performed(name))
    cover = cover_of(deck)
    narrated = sorted(filter(deck.narration, range(1, deck.last + 1)), key=lambda at: abs(at - cover.shown))
    wanted = dict.fromkeys((cover.shown, cover.asked, deck.decisive, *narrated, deck.last, deck.last // 2, 0))
    rounds, panels = sorted([at for at in wanted if at is not None][:PANELS]), []
    is_told = any(at in narrated and at != cover.shown and deck.narration(at) in cover.narration for at in rounds)
    for slide in map(deck.slide, rounds):
        words = escape(cover.narration if slide.at == cover.shown and not is_told else slide.narration)
        asks = escape(slide.question.question) if slide.question and slide.at == cover.asked else ""
        caption = f"<b>{tr('Round {number}', number=slide.at)}</b> {escape(slide.sentence)} {words} <em>{asks}</em>"
        panels.append(f"<div>{svg(slide, NARROW)}<p>{caption}</p></div>")
    return f'<div class="strip">{"".join(panels)}</div><code class="play">consensus-lab play {name}</code>'


def widget_strip(name: str) -> str:
    """A figure with sliders: the position in which it opens, and two others with other outcomes."""
    widget, first = widget_of(name), slide_at(name)
    settings = product(*([f"{each.label}: {value}" for value in each.values.values()] for each in widget.controls))
    slides = list(zip(slides_of(name), settings, strict=True))
    others = list({slide.sentence: slide for slide, _ in slides if slide.sentence != first.sentence}.values())
    wanted = (first, slide_at(name, widget.telling), *others[-1:], *others[(len(others) - 1) // 2 :])
    chosen = list(dict.fromkeys(map(id, wanted)))[:PANELS]
    panels = (
        f"<div>{svg(slide, NARROW)}<p><b>{escape(' · '.join(words))}</b><br>{escape(slide.sentence)}</p></div>"
        for slide, words in slides
        if id(slide) in chosen
    )
    return f'<div class="strip">{"".join(panels)}</div>'


def _fit_for_paper(text: BeautifulSoup, chapter: Chapter) -> None:
    for element in text.select(ONLY_ON_SCREEN):
        element.extract()
    for player in text.select("trace-player"):
        player.replace_with(_parsed(strip(str(player["data-story"]))))
    for number, caption in enumerate(text.select("figure > figcaption:first-child"), 1):
        caption.insert(0, _parsed(f'<b class="figure-number">{chapter.number}.{number}</b>'))
    for fold in text.select("details"):
        fold["open"] = ""
    for widget in text.select("board-widget"):
        widget.replace_with(_parsed(widget_strip(str(widget["data-name"]).removeprefix("widget "))))


def _link(text: BeautifulSoup, page: str, pages: Sequence[str], address: str) -> None:
    """Chapters share anchors such as #in-short, so each gets the name of its page."""
    for element in text.select("[id]:not(svg *)"):
        element["id"] = f"{page}.{element['id']}"
    for link in text.select("a[href]:not([href^=http])"):
        parts = urlsplit(str(link["href"]))
        if (other := parts.path.removesuffix(".html") or page) in pages:
            link["href"] = f"#{other}.{parts.fragment}".removesuffix(".")
        elif address:
            link["href"] = urljoin(address, parts.geturl())
        else:
            link.unwrap()


def _take_answers(text: BeautifulSoup, chapter: Chapter) -> Iterator[str]:
    """Replace each folded answer by the number of the page on which it will stand."""
    for number, fold in enumerate(text.select(f":is({ANSWERS}):not(:is({ANSWERS}) *)"), 1):
        label, title = f"A{chapter.number}.{number}", escape(fold.select("summary, p")[0].extract().text)
        where = tr("see {label} on page {page}", label=label, page=_page_of(label))
        fold.replace_with(_parsed(f'<p class="moved">{title} → {where}</p>'))
        yield f'<p class="answer" id="{label}"><b>{label}</b> {title}</p>{(fold.details or fold).decode_contents()}'


def _entry(anchor: str, title: str) -> str:
    return f'<p><a href="#{anchor}">{escape(title)}</a>{_page_of(anchor)}</p>'


def _page_of(anchor: str) -> str:
    return f'<a href="#{anchor}" data-page-of="{anchor}"></a>'


def _parsed(html: str) -> BeautifulSoup:
    return BeautifulSoup(html, "html.parser")
