"""The pages before the first chapter: the title page, the copyright page, the list of figures and the preface."""

from collections.abc import Sequence
from datetime import date
from html import escape

from bs4 import Tag
from markdown import markdown

from consensus_lab import __version__
from consensus_lab.language.sentences import language, tr
from consensus_lab.site.book.back_matter import page_of
from consensus_lab.site.book.citations import FIGURES
from consensus_lab.site.chapters import Chapter, emblem
from consensus_lab.site.sources import SOURCES

LICENSE_ADDRESS = "https://www.apache.org/licenses/LICENSE-2.0"


def title_page(title: str, chapters: Sequence[Chapter]) -> str:
    """Return the first page, which shows the emblems of all chapters."""
    emblems = "".join(emblem(chapter.page) for chapter in chapters)
    authors = f'<p class="authors">{tr("The consensus_lab contributors")}</p>'
    version = f'<p class="version">{tr("Version {version}", version=__version__)}</p>'
    return f"<p>consensus_lab</p><p>{title}</p>{authors}<div>{emblems}</div>{version}"


def copyright_page(title: str, address: str) -> str:
    """Return the back of the title page, which identifies this edition and says how it may be used."""
    paragraphs = (
        f"**consensus_lab: {title}**",
        tr("The consensus_lab contributors"),
        tr(
            "This book was generated on {date} from version {version} of the course.",
            date=date.today().isoformat(),
            version=__version__,
        ),
        tr(
            "You may copy, modify and distribute its text, figures and code under the terms of the Apache License, "
            "Version 2.0, which is available at {address}.",
            address=f"<{LICENSE_ADDRESS}>",
        ),
        tr(
            "Apache ZooKeeper and ZooKeeper are trademarks of the Apache Software Foundation, "
            "which is not affiliated with this book."
        ),
        _where_the_site_is(address),
    )
    return str(markdown("\n\n".join(paragraphs)))


def list_of_figures(chapter_texts: Sequence[Tag]) -> str:
    """Return the label, the title and the page of every figure and rules card, grouped by chapter."""
    html = ""
    for text in chapter_texts:
        entries = ""
        for figure in text.select(FIGURES):
            label = str(figure["data-label"])
            caption = figure.select("figcaption > strong, .rules-card-title")[0]
            title = caption.text.removeprefix(label).strip().removesuffix(tr("."))
            link = f'<a href="#{figure["id"]}">{escape(title)}</a>'
            entries += f"<p><b>{label}</b>{link}{page_of(str(figure['id']))}</p>"
        if entries:
            html += f'<p class="figures-of">{escape(text.select("h1")[0].text)}</p>{entries}'
    return html


def preface(address: str) -> str:
    """Return the preface, with a sentence that says where the reader finds the site."""
    text = (SOURCES / f"preface.{language()}.md").read_text(encoding="utf-8")
    return str(markdown(text.replace("<!-- where the site is -->", _where_the_site_is(address))))


def _where_the_site_is(address: str) -> str:
    if address:
        return tr("The site is at {address}.", address=f"<{address}>")
    return tr("The site comes with the software of this course: run `consensus-lab site` to open it.")
