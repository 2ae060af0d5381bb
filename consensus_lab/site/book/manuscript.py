"""Joins the built pages of the chapters into one page for print, so the book says just what the site says."""

import json
from collections.abc import Iterator, Mapping, Sequence
from html import escape
from itertools import groupby
from pathlib import Path
from string import Template
from urllib.parse import urljoin, urlsplit

from bs4 import BeautifulSoup, Tag

from consensus_lab.language.sentences import language, tr
from consensus_lab.site.book.back_matter import bibliography, index, page_of, sorted_glossary
from consensus_lab.site.book.citations import number_figures
from consensus_lab.site.book.figures import chart_title, story_figure, widget_figure
from consensus_lab.site.book.front_matter import copyright_page, list_of_figures, preface, title_page
from consensus_lab.site.book.steps import unfold_steps
from consensus_lab.site.book.titles import Titles
from consensus_lab.site.book.typography import curl_quotes, fit_inline_code, fit_listings, mark_chinese_emphasis
from consensus_lab.site.chapters import PATHS, Chapter, emblem, question_of
from consensus_lab.site.chapters import chapters as every_chapter

ONLY_ON_SCREEN = (
    ".screen, .headerlink, .md-content__button, .md-tags, .course-slides, .course-onward, script, figure.shell, "
    "details.note, #variants, #variants + p, p:has(> #write-it-yourself), #in-short + ul ~ *, div#in-short ~ *"
)
"""A CSS selector for all that the book leaves out, such as buttons, scripts and folded notes."""
MANY_TABS = 5
"""If a chapter has more sets of tabs than this, only its first set is printed in full."""
RUNNING_HEADS_CSS = (
    "@page {page}:left {{@top-center {{content: {left}}}}} @page {page}:right {{@top-center {{content: {right}}}}}"
)
"""The CSS for the running heads of one chapter."""
PATH_STYLES = dict(zip(PATHS, ("path-build", "path-use"), strict=True))
"""The CSS class of each path of the course. A path is a series of chapters, such as "Build consensus"."""


def manuscript(folder: Path, chapters: Sequence[Chapter], address: str) -> str:
    """Return the HTML of the book, made from the built pages in `folder`. `address` is the URL of the published site.

    With only one chapter, the result is a handout. It has the appendix of answers, but no cover, preface or index.
    """
    texts: dict[str, Tag] = {}
    answers = ""
    titles = Titles(folder)
    for chapter in chapters:
        text = _article(folder, chapter.page)
        texts[chapter.page] = text
        _fit_for_paper(text, chapter, address)
        titles.set_off(text)
        _keep_together(text)
        if chapter_answers := "".join(_take_answers(text, chapter)):
            title = escape(text.select("h1")[0].text)
            answers += f'<p class="answers-of">{chapter.number}&ensp;{title}</p>{chapter_answers}'

    appendices = {}  # the title and the HTML of each, by the name of its page
    if answers:
        appendices["answers"] = (tr("Answers"), answers)
    is_book = len(chapters) > 1
    if is_book:
        appendices |= _reference_appendices(folder, texts)
        texts["preface"] = _parsed(preface(address))
        titles.set_off(texts["preface"])
    for page, (title, body) in appendices.items():
        texts[page] = _parsed(f"<h1>{title}</h1>{body}")

    reference_to: dict[str, str] = {}
    for chapter in chapters:
        reference_to |= _number_sections(texts[chapter.page], chapter)
    for page, text in texts.items():
        _rewrite_links(text, page, reference_to, address)
        curl_quotes(text)
        mark_chinese_emphasis(text)
    if is_book:
        figures = list_of_figures([texts[chapter.page] for chapter in chapters])
        texts["figures"] = _parsed(f"<h1>{tr('Figures and cards')}</h1><div>{figures}</div>")
    return _assemble(texts, chapters, address, folder)


def _reference_appendices(folder: Path, chapter_texts: Mapping[str, Tag]) -> dict[str, tuple[str, str]]:
    """Return the title and the HTML of glossary, bibliography and index. This adds their anchors to the chapters."""
    glossary = _article(folder, "glossary")
    works = _parsed(bibliography(_article(folder, "reading"), list(chapter_texts.values())))
    entries = index(glossary, chapter_texts, works)
    legend = tr("A bold number is the page that explains the term.")
    return {
        "glossary": (tr("Glossary"), f"<div>{sorted_glossary(glossary)}</div>"),
        "bibliography": (tr("Bibliography"), str(works)),
        "index": (tr("Index"), f"<p>{legend}</p><div>{entries}</div>"),
    }


class _Layout:
    """Collects the book's sections in their order, together with their running heads and the table of contents."""

    def __init__(self, texts: Mapping[str, Tag]) -> None:
        self.texts = texts
        self.sections: dict[str, str] = {}  # the HTML of each section, by its name
        self.contents = ""
        self.running_heads = ""

    def add_text(self, page: str, left_head: str = "", style: str = "") -> None:
        """Add a chapter, the preface or an appendix as a section, with its entries in the table of contents.

        Its title is printed at the top of its right-hand pages. The left-hand pages have `left_head`, or else the
        title, too. `style` names further CSS classes.
        """
        text = self.texts[page]
        title = text.select("h1")[0].text
        # A string in JSON is also a valid string in CSS.
        left = json.dumps(left_head or title, ensure_ascii=False)
        right = json.dumps(title, ensure_ascii=False)
        self.running_heads += RUNNING_HEADS_CSS.format(page=page, left=left, right=right)
        self.sections[page] = f'<section class="md-typeset {style}" id="{page}" style="page: {page}">{text}</section>'

        entries = _contents_entry(page, title, "chapter")
        for heading in text.select("h2:has(.number)"):
            entries += _contents_entry(str(heading["id"]), heading.text, "section")
        self.contents += f"<div>{entries}</div>"

    def add_path(self, path: str, chapters: Sequence[Chapter], *, with_title_page: bool) -> None:
        """Add the chapters of one path through the course, such as "Build consensus". It becomes a part of the book."""
        style = PATH_STYLES[path]
        if with_title_page:
            overview = "".join(_chapter_with_question(chapter.page, self.texts[chapter.page]) for chapter in chapters)
            self.sections[style] = f'<section class="path {style}"><h1>{tr(path)}</h1>{overview}</section>'
        self.contents += f'<p class="part {style}">{tr(path)}</p>'
        for chapter in chapters:
            self.add_text(chapter.page, left_head=f"{tr(path)} · {tr(chapter.part)}", style=f"chapter {style}")


def _assemble(texts: Mapping[str, Tag], chapters: Sequence[Chapter], address: str, folder: Path) -> str:
    """Put the texts in order and fill them into manuscript.html. A book also gets its front matter."""
    is_book = len(chapters) > 1
    title = tr("From two-phase commit to ZooKeeper") if is_book else tr(chapters[0].title)
    layout = _Layout(texts)
    if is_book:
        layout.sections["cover"] = f'<section id="cover">{title_page(title, chapters)}</section>'
        layout.sections["copyright"] = f'<section id="copyright">{copyright_page(title, address)}</section>'
        layout.sections["contents"] = ""  # This reserves its place in the order. It is filled in below.
        layout.add_text("figures")
        layout.add_text("preface")
    for path, chapters_of_path in groupby(chapters, key=lambda chapter: chapter.path):
        layout.add_path(path, list(chapters_of_path), with_title_page=is_book)
    appendices = [page for page in texts if page not in layout.sections]
    for page in appendices:
        layout.add_text(page)
    if is_book:
        contents = f"<h1>{tr('Contents')}</h1><div>{layout.contents}</div>"
        layout.sections["contents"] = f'<section id="contents">{contents}</section>'

    home_page = _parsed((folder / "index.html").read_text(encoding="utf-8"))
    template = Template(Path(__file__).with_suffix(".html").read_text(encoding="utf-8"))
    return template.substitute(
        language=language(),
        title=title,
        styles="".join(str(link) for link in home_page.select("link[rel=stylesheet]")),
        heads=layout.running_heads,
        sections="\n".join(layout.sections.values()),
    )


def _fit_for_paper(text: Tag, chapter: Chapter, address: str) -> None:
    """Remove from a chapter what only works on a screen, list that at its end, and replace its interactive figures."""
    folded_notes = [summary.text for summary in text.select("details.note > summary")]
    # The links to lessons stand in the paragraphs after the chapter's summary, which is the list below "In short".
    lesson_links = [link.text for link in text.select("#in-short ~ p > a[href^=lesson-]")]
    for element in text.select(ONLY_ON_SCREEN):
        element.extract()
    omitted_tabs = _stack_tabs(text)
    unfold_steps(text)
    _reword_opening(text)
    _draw_figures(text, chapter)
    number_figures(text, chapter.number)
    fit_listings(text, chapter.page)
    fit_inline_code(text)

    omitted = [*folded_notes, *lesson_links, *omitted_tabs]
    summary_heading = text.select("#in-short")[0]
    if omitted:
        summary_heading.insert_before(_parsed(_more_on_the_site(chapter, address, omitted)))


def _reword_opening(text: Tag) -> None:
    """Reword the box of goals at the top of a chapter: "page" becomes "chapter", and links show chapters' titles."""
    for lead in text.select(".course-opening > p:first-child > strong"):
        lead.string = lead.text.replace(tr("After this page you can"), tr("After this chapter you can"))
    # A build of only some pages does not know the titles of the others, so its links show the names of their files.
    for link in text.select(".course-opening a"):
        for other in every_chapter():
            if link.text == other.page:
                link.string = tr(other.title)


def _draw_figures(text: Tag, chapter: Chapter) -> None:
    """Replace the interactive figures by static pictures, and give the other figures (charts) a title."""
    chart_count = 0
    for figure in text.select("figure"):
        if player := figure.select_one("trace-player"):
            _replace_contents(figure, "one-picture", story_figure(str(player["data-story"])))
        elif widget := figure.select_one("board-widget"):
            widget_name = str(widget["data-name"]).removeprefix("widget ")
            _replace_contents(figure, "two-pictures", widget_figure(widget_name))
        else:
            chart_count += 1
            figure.insert(0, _parsed(chart_title(chapter.page, chart_count)))


def _more_on_the_site(chapter: Chapter, address: str, omitted: list[str]) -> str:
    """Return the box that lists the titles of what the book omits, and says where to find it."""
    url = f"{address}{chapter.page}.html"
    where = f'<a href="{url}">{url}</a>' if address else escape(tr(chapter.title))
    titles = "".join(f"<span>{escape(title)}</span>" for title in omitted if title.strip())
    return f'<p class="on-the-site"><b>{tr("More on the site")}</b> {where}<br>{titles}</p>'


def _keep_together(text: Tag) -> None:
    """Mark the places at which the book avoids a page break."""
    # A paragraph that ends in a colon stays with the table, list or code that it announces.
    for paragraph in text.select("p:has(+ :is(table, ul, ol, .highlight, .tab))"):
        paragraph["data-announces"] = str(paragraph.text.endswith((":", "：")))
    # The questions and the summary at the end of a chapter go into one footer.
    first_closing_heading = text.select("h2[id^=questions], #in-short")[0]
    rest_of_chapter = list(first_closing_heading.next_siblings)
    footer = first_closing_heading.wrap(Tag(name="footer"))
    footer.extend(rest_of_chapter)


def _stack_tabs(text: Tag) -> list[str]:
    """Replace each set of tabs by their contents, one below the other. Return a title for each omitted tab name.

    If a chapter has many sets, only the first set is printed in full. Of the others, only the first tab is printed.
    """
    tab_sets = text.select(".tabbed-set")
    omitted_names: set[str] = set()
    for number, tab_set in enumerate(tab_sets):
        names = [label.text for label in tab_set.select(".tabbed-labels > label")]
        # In a chapter with many sets of tabs, each set after the first is cut down to its first tab.
        is_shortened = len(tab_sets) > MANY_TABS and number > 0
        printed_count = 1 if is_shortened else len(names)
        for name, block in zip(names[:printed_count], tab_set.select(".tabbed-block"), strict=False):
            tab_set.insert_before(_parsed(f'<p class="tab">{escape(name)}</p>'), *block.contents)
        omitted_names.update(names[printed_count:])
        tab_set.extract()
    return [tr("The other examples for “{name}”", name=name) for name in sorted(omitted_names)]


def _replace_contents(figure: Tag, css_class: str, html: str) -> None:
    """Replace all that is inside a <figure> by `html`, and give the figure this CSS class."""
    figure.clear()
    figure["class"] = css_class
    figure.append(_parsed(html))


def _number_sections(text: Tag, chapter: Chapter) -> dict[str, str]:
    """Number a chapter's headings, and rename its anchors. Return how the book refers to each anchor.

    Chapters share anchors such as #in-short, so in the book each anchor begins with its page: "paxos.in-short". The
    book refers to a figure by its label, and to any other anchor by the section that it is in.
    """
    section = str(chapter.number)
    section_count = 0
    reference_to = {chapter.page: f"§{section}"}
    _prefix_with_number(text.select("h1")[0], section)
    # The ids inside drawings, of the index's terms and of lines of code keep their names.
    for element in text.select("[id]:not(svg *, [id^='term.'], [id^=line-])"):
        old_anchor = str(element["id"])
        if old_anchor == "further-reading":  # This heading only divides the chapter, so it has no number of its own.
            section = str(chapter.number)
        elif element.name == "h2" and not old_anchor.startswith(("questions", "in-short")):
            section_count += 1
            section = f"{chapter.number}.{section_count}"
            _prefix_with_number(element, section)
        anchor = f"{chapter.page}.{old_anchor}"
        element["id"] = anchor
        label = element.get("data-label")
        in_parentheses = f"（{label}）" if language() == "zh" else f"({label})"
        reference_to[anchor] = in_parentheses if label else f"§{section}"
    return reference_to


def _prefix_with_number(heading: Tag, number: str) -> None:
    heading.insert(0, _parsed(f'<span class="number">{number}&ensp;</span>'))


def _rewrite_links(text: Tag, page: str, reference_to: Mapping[str, str], address: str) -> None:
    """Give each link a printed note, since nobody can click on paper: "§3.2" within the book, and "↗" for the site."""
    # Links to other sites (http), page numbers (data-page-of) and the bibliography (#work.) stay as they are.
    for link in text.select("a[href]:not([href^=http], [data-page-of], [href^='#work.'])"):
        target = urlsplit(str(link["href"]))
        target_page = target.path.removesuffix(".html").removesuffix(".md") or page
        anchor = f"{target_page}.{target.fragment}".removesuffix(".")
        if link.css.match(".citation"):  # Its text is already the label of a figure.
            link["href"] = f"#{anchor}"
        elif anchor in reference_to:
            link.attrs = {"href": f"#{anchor}", "data-leads-to": reference_to[anchor]}
        else:
            link.attrs = {"data-leads-to": "↗"}
            if address:
                on_site = target._replace(path=f"{target_page}.html")
                link["href"] = urljoin(address, on_site.geturl())


def _take_answers(text: Tag, chapter: Chapter) -> Iterator[str]:
    """Yield the HTML of each folded answer, and replace it in the chapter by a reference to the appendix."""
    for number, fold in enumerate(text.select("details.tip"), 1):
        label = f"A{chapter.number}.{number}"
        summary = fold.select("summary")[0].extract()
        title = escape(summary.text)
        where = tr("see {label} on page {page}", label=label, page=page_of(label))
        fold.replace_with(_parsed(f'<p class="moved">{title} → {where}</p>'))
        # The answer leaves its chapter, so its links into that chapter must name it.
        for link in fold.select("a[href^='#']"):
            link["href"] = f"{chapter.page}.html{link['href']}"
        yield f'<p class="answer" id="{label}"><b>{label}</b> {title}</p>{fold.decode_contents()}'


def _chapter_with_question(page: str, text: Tag) -> str:
    """Return a chapter's entry on the title page of its path, with the question that the course's map has for it."""
    numbered_title = escape(text.select("h1")[0].text)
    return f"<p>{emblem(page)}<b>{numbered_title}</b><span>{escape(question_of(page))}</span></p>"


def _contents_entry(anchor: str, title: str, css_class: str) -> str:
    return f'<p class="{css_class}"><a href="#{anchor}">{escape(title)}</a>{page_of(anchor)}</p>'


def _article(folder: Path, page: str) -> Tag:
    """Return the content of a built page's <article>. It is cut out as text, to avoid parsing the theme around it."""
    html = (folder / f"{page}.html").read_text(encoding="utf-8")
    from_attributes = html.partition("<article")[2]
    from_content = from_attributes.partition(">")[2]
    return _parsed(from_content.rpartition("</article>")[0])


def _parsed(html: str) -> BeautifulSoup:
    return BeautifulSoup(html, "html.parser")
