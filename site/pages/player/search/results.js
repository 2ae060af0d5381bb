// Turns the ranked sections into the list that the theme draws: one item for each page, with the sections that are
// shown at once, and the others folded away.

/**
 * @typedef {import("./ranking.js").Hit} Hit
 * @typedef {import("./query.js").Query} Query
 * @typedef {import("./query.js").Keyword} Keyword
 * @typedef {import("./sections.js").Page} Page
 *
 * @typedef {object} Result What the theme needs to draw a link. The title and the text are HTML.
 * @property {string} location
 * @property {string} title
 * @property {string} text
 * @property {number} score
 * @property {Record<string, boolean>} terms The theme lists the words that are false here as missing.
 *
 * @typedef {(typed: string) => { items: Result[][], suggest: string[] }} Search
 */
(function (search) {
  "use strict";

  /** The best sections are all shown, even if they are on one page. Apart from them, a page shows only its best. */
  const ALWAYS_SHOWN = 3;
  /** The theme shows the sections that score as high as the first one of their page. */
  const [SHOWN, FOLDED] = [1, 0];
  /** A passage is cut to this many characters, because a table or a rule card can be one long sentence. */
  const LONGEST_PASSAGE = 320;

  /** @param {string} text */
  function escaped(text) {
    return text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
  }

  /**
   * Return where each occurrence of a keyword begins and ends in a text, from left to right and without overlaps.
   * @param {string} text
   * @param {Keyword[]} keywords
   */
  function keywordsIn(text, keywords) {
    const phrases = keywords.flatMap((keyword) => [...keyword.phrases.keys()]);
    const wanted = phrases.map((phrase) => phrase.trim().split(" ")).sort((one, other) => other.length - one.length);
    const tokens = [...text.matchAll(search.TOKEN)];
    const stems = tokens.map(([token]) => search.stemOf(token));
    const spans = [];
    let first = 0;
    while (first < tokens.length) {
      const found = wanted.find((phrase) => phrase.every((stem, offset) => stem === stems[first + offset]));
      if (found) {
        const last = tokens[first + found.length - 1];
        spans.push({ start: tokens[first].index, end: last.index + last[0].length });
      }
      first += found?.length ?? 1;
    }
    return spans;
  }

  /**
   * Return a text as HTML in which the keywords are marked.
   * @param {string} text
   * @param {Keyword[]} keywords
   */
  function marked(text, keywords) {
    let html = "";
    let position = 0;
    for (const { start, end } of keywordsIn(text, keywords)) {
      html += `${escaped(text.slice(position, start))}<mark>${escaped(text.slice(start, end))}</mark>`;
      position = end;
    }
    return html + escaped(text.slice(position));
  }

  /**
   * Return the text of a passage, or the part of it around its first keyword if it is too long.
   * @param {Hit} hit
   * @param {Keyword[]} keywords
   */
  function excerptOf({ passage }, keywords) {
    let text = passage.map((sentence) => sentence.text).join(" ");
    if (text.length <= LONGEST_PASSAGE) return text;
    const firstKeyword = keywordsIn(text, keywords)[0]?.start ?? 0;
    if (firstKeyword > LONGEST_PASSAGE / 2) {
      text = `… ${text.slice(firstKeyword - LONGEST_PASSAGE / 4).replace(/^\w* /, "")}`;
    }
    return text.length <= LONGEST_PASSAGE ? text : `${text.slice(0, LONGEST_PASSAGE).replace(/ \w*$/, "")} …`;
  }

  /**
   * Return the place where a chapter explains a term: the first section that has it in its heading, or else the first
   * that uses it outside code. If the chapter spells the term differently, return the chapter's best section.
   * A command also counts inside code, because that is where a manual introduces it.
   * @param {Page} chapter
   * @param {Query} query
   * @param {Hit[]} hits
   * @returns {Hit}
   */
  function explanationOf(chapter, query, hits) {
    const term = query.command ?? query.phrase;
    const hasTerm = (/** @type {import("./sections.js").Sentence} */ { phrase, isCode }) => {
      return phrase.includes(term) && (!isCode || Boolean(query.command));
    };
    const sections = chapter.sections.filter(({ isFigure }) => !isFigure);
    const section =
      sections.find(({ title }) => title.includes(term)) ??
      sections.find((candidate) => search.sentencesOf(candidate).some(hasTerm)) ??
      hits.find((hit) => hit.section.page === chapter)?.section ??
      sections[0];
    const sentences = search.sentencesOf(section);
    const start = Math.max(0, sentences.findIndex(hasTerm));
    return { section, score: Infinity, passage: sentences.slice(start, start + 2) };
  }

  /**
   * Return a hit for each section that explains the query's task, even if it has none of the query's words.
   * @param {Query} query
   * @param {import("./sections.js").Course} course
   * @param {Hit[]} hits
   * @returns {Hit[]}
   */
  function manualsOf(query, course, hits) {
    const sections = query.manuals.flatMap((place) => course.sections.filter(({ location }) => location === place));
    return sections.map((section) => {
      const passage = hits.find((hit) => hit.section === section)?.passage ?? search.sentencesOf(section).slice(0, 2);
      return { section, score: Infinity, passage };
    });
  }

  /**
   * @param {Hit[]} hits
   * @param {Keyword[]} keywords
   * @param {Keyword[]} unknown
   * @returns {Result[][]}
   */
  function groupedByPage(hits, keywords, unknown) {
    const terms = Object.fromEntries(unknown.map(({ typed }) => [typed, false]));
    /** @type {Map<Page, Result[]>} */
    const groups = new Map();
    for (const [rank, hit] of hits.entries()) {
      const { page, location, heading } = hit.section;
      const group = groups.get(page) ?? [];
      groups.set(page, group);
      const score = rank < ALWAYS_SHOWN || !group.length ? SHOWN : FOLDED;
      const text = `<p>${marked(excerptOf(hit, keywords), keywords)}</p>`;
      group.push({ location, title: marked(heading, keywords), text, score, terms });
    }
    // The theme heads each item with the top of its page, which it expects to find among the results.
    for (const [{ location, heading }, group] of groups) {
      if (group.some((result) => result.location === location)) continue;
      group.push({ location, title: marked(heading, keywords), text: "", score: FOLDED, terms: {} });
    }
    return [...groups.values()];
  }

  /**
   * @param {import("./sections.js").Entry[]} entries The theme's index.
   * @returns {Promise<Search>}
   */
  async function searchIn(entries) {
    const course = await search.readCourse(entries);
    const reader = new search.QueryReader(course, new search.Spelling(entries));
    const ranking = new search.Ranking(course);
    return (typed) => {
      /** @type {Query} */
      const query = reader.read(typed);
      /** @type {{ hits: Hit[], unknown: Keyword[] }} */
      const { hits: ranked, unknown } = ranking.rank(query);
      const first = query.chapter?.sections.length ? [explanationOf(query.chapter, query, ranked)] : manualsOf(query, course, ranked);
      const hits = [...first, ...ranked.filter(({ section }) => !first.some((hit) => hit.section === section))];
      return { items: groupedByPage(hits, query.keywords, unknown), suggest: query.completion ? [query.completion] : [] };
    };
  }

  search.searchIn = searchIn;
})(ConsensusLab.search);
