// Works out what a query asks for. "Why must votedFor be persisted?" has the keywords votedFor, vote and
// persisted, and a section that says "on disk" has the last of them, too.

/**
 * @typedef {object} Keyword
 * @property {string} typed
 * @property {Map<string, number>} phrases The phrases (see words.js) that may stand for it, with weights of up to 1.
 * @property {number} weight
 * @property {boolean} isName Whether it is written like a name in a program.
 *
 * @typedef {object} Query
 * @property {string} phrase The whole query.
 * @property {Keyword[]} keywords
 * @property {string[]} pairs Words that a fitting section may have next to each other, as phrases.
 * @property {boolean} isName Whether the whole query is one name, such as PersistentNode, step_down or java.env.
 * @property {string[]} quoted The phrases in quotation marks, which a result must contain.
 * @property {import("./sections.js").Page} [chapter] The page that explains the query, if that is a term or a command.
 * @property {string[]} manuals The locations of the sections that explain the task that it asks about (tasks.js).
 * @property {string} [command] That command as a phrase, without its arguments.
 * @property {string} [completion] The most frequent word that begins with the last word, if that is unfinished.
 */
(function (search) {
  "use strict";

  /** Of a pasted line of a log, only the exception counts. */
  const THROWN = /KeeperException[.$](\w+Exception)\b|KeeperErrorCode = (\w+)/;
  /** The client's table of errors has all of Java's names. */
  const PAGE_OF_EXCEPTIONS = "client-api.html";
  /** "What is consensus?" and "How do I start ZooKeeper?" ask for the term between these words. */
  const AROUND_A_TERM = /^(?:what(?: is|'s| are) (?:an? |the )?|how (?:do I|to) |什么是|怎么|怎样|如何)|(?:是什么)?[?？]?$/gi;
  const QUOTED = /["“]([^"“”]+)["”]/g;
  const NAME = /^[\w.]*(?:[a-z][A-Z]|\w[_.]\w)[\w.()]*$/;
  const BETWEEN_PARTS_OF_A_NAME = /_+|(?<=[a-z])(?=[A-Z])/;
  /** The most tokens that a synonym or a Chinese word can have. */
  const LONGEST_WORD = 6;
  /** Each word costs a pass over the course, so a whole page that was pasted by mistake must not be searched for. */
  const MOST_TOKENS = 60;
  const MOST_COMPLETIONS = 8;

  /** How much each of these counts, if the typed word counts as 1. */
  const WEIGHTS = {
    nameInWords: 0.8, // "commit index" for commitIndex
    partOfAName: 0.5, // "vote" for votedFor
    completion: 0.8, // "snapshot" for snapsh
    longerWord: 0.3, // "ticktime" for tick, which is a word already
    vague: 0.4, // "mechanism", or a Chinese character that belongs to no word and often is a mere particle
  };

  /** @param {string} phrase */
  function withoutSpaces(phrase) {
    return phrase.replaceAll(" ", "");
  }

  /** @param {string[]} word Its tokens. */
  function isStopWord(word) {
    return search.stopWords.has(word.join("").toLowerCase());
  }

  /**
   * Return each two neighboring keywords as a phrase. The whole query is among them, because it may be a heading.
   * @param {string[][]} words
   * @returns {string[]}
   */
  function pairsIn(words) {
    const neighbors = words.slice(1).map((word, before) => [words[before], word]);
    const pairs = neighbors.filter((pair) => !pair.some(isStopWord));
    if (words.length > 1) pairs.push(words);
    return [...new Set(pairs.map((pair) => search.phraseOf(pair.flat())))];
  }

  class QueryReader {
    /**
     * @param {import("./sections.js").Course} course
     * @param {{ corrected(query: string): string, words: string[], counts: Map<string, number> }} spelling
     */
    constructor(course, spelling) {
      this.course = course;
      this.spelling = spelling;
      /** @type {Map<string, import("./sections.js").Page>} */
      this.chapterByTerm = new Map();
      for (const page of course.pages) {
        for (const term of page.terms) this.chapterByTerm.set(withoutSpaces(term), page);
      }
    }

    /**
     * @param {string} typed
     * @returns {Query}
     */
    read(typed) {
      const [, thrown, errorCode] = THROWN.exec(typed) ?? [];
      let text = thrown ?? (errorCode ? `${errorCode}Exception` : typed.normalize("NFKC").trim());
      const isException = /^\w+Exception$/i.test(text);
      const isUnderstood = isException || this.chapterFor(text) || this.manualsFor(text).length > 0;
      if (!isUnderstood) text = this.spelling.corrected(text);
      let chapter = this.chapterFor(text);
      if (chapter) text = text.replace(AROUND_A_TERM, "");
      const command = chapter ? undefined : this.commandIn(text);
      if (command) chapter = this.course.pages.find(({ commands }) => commands.includes(command));
      if (isException) chapter ??= this.course.pages.find(({ location }) => location === PAGE_OF_EXCEPTIONS);

      const words = this.wordsIn(search.tokensOf(text).slice(0, MOST_TOKENS));
      const meaningful = words.filter((word) => !isStopWord(word));
      const keywords = (meaningful.length ? meaningful : words).map((word) => this.keywordFor(word));
      const isStillTyping = /[a-z]$/i.test(typed) && !chapter;
      const completion = isStillTyping ? this.completeLastWord(keywords, words) : undefined;
      const quoted = [...text.matchAll(QUOTED)].map(([, phrase]) => search.phraseIn(phrase));
      // A question may repeat a word. The last entry wins, so a word that was typed outweighs the same part of a name.
      const all = [...(isException ? [] : this.partsOfNames(words.flat())), ...keywords];
      const distinct = new Map(all.map((keyword) => [search.phraseIn(keyword.typed), keyword]));
      return {
        phrase: search.phraseIn(text),
        keywords: [...distinct.values()],
        pairs: pairsIn(words),
        isName: NAME.test(text) && !search.synonyms.has(search.phraseIn(text)),
        quoted,
        chapter,
        manuals: chapter ? [] : this.manualsFor(text),
        command,
        completion,
      };
    }

    /** @param {string} text @returns {string[]} */
    manualsFor(text) {
      if (search.tokensOf(text).length > MOST_TOKENS) return [];
      return search.sectionsForTask(text, this.course.pages.flatMap(({ terms }) => terms));
    }

    /** @param {string} text */
    chapterFor(text) {
      const term = search.phraseIn(text.replace(AROUND_A_TERM, ""));
      return this.chapterByTerm.get(withoutSpaces(term));
    }

    /**
     * Return the longest of the manuals' commands that a text asks for, as a phrase. A reader may leave out the name of
     * our program, as in "zk show". With that name, arguments may follow, as in "consensus-lab play paxos/duel".
     * @param {string} text
     * @returns {string | undefined}
     */
    commandIn(text) {
      const phrase = search.phraseIn(text);
      const withProgram = search.phraseIn(`consensus-lab ${text}`);
      const commands = this.course.pages.flatMap((page) => page.commands);
      const fitting = commands.filter((command) => command === withProgram || phrase.startsWith(command));
      return fitting.sort((one, other) => other.length - one.length)[0];
    }

    /**
     * Group tokens into words, each as long as possible. "Stable storage" is one word here, and so is 临时节点.
     * @param {string[]} tokens
     */
    wordsIn(tokens) {
      const words = [];
      let start = 0;
      while (start < tokens.length) {
        let word = tokens.slice(start, start + LONGEST_WORD);
        while (word.length > 1 && !this.isOneWord(word)) word = word.slice(0, -1);
        words.push(word);
        start += word.length;
      }
      return words;
    }

    /** @param {string[]} tokens */
    isOneWord(tokens) {
      if (search.synonyms.has(search.phraseOf(tokens))) return true;
      const joined = tokens.join("");
      return search.isChinese(joined) && (search.stopWords.has(joined) || this.course.chineseWords.has(joined));
    }

    /**
     * @param {string[]} tokens
     * @returns {Keyword}
     */
    keywordFor(tokens) {
      const phrase = search.phraseOf(tokens);
      const phrases = new Map(search.synonyms.get(phrase));
      const parts = tokens.flatMap((token) => token.split(BETWEEN_PARTS_OF_A_NAME));
      // With a stop word, the parts make an everyday phrase such as "voted for", which says little about the name.
      if (!parts.some((part) => isStopWord([part]))) phrases.set(search.phraseOf(parts), WEIGHTS.nameInWords);
      phrases.set(phrase, 1);
      const isChinese = search.isChinese(phrase);
      const isLoneCharacter = isChinese && tokens.length === 1;
      const weight = isLoneCharacter || search.vagueWords.has(phrase) ? WEIGHTS.vague : 1;
      return { typed: tokens.join(isChinese ? "" : " "), phrases, weight, isName: parts.length > tokens.length };
    }

    /**
     * Return a weak keyword for each part of a name such as votedFor, because prose often says in words what it names.
     * @param {string[]} tokens
     */
    partsOfNames(tokens) {
      const names = tokens.filter((token) => !search.synonyms.has(search.phraseOf([token]))); // ZooKeeper is one word
      const parts = names.map((name) => name.split(BETWEEN_PARTS_OF_A_NAME)).filter(({ length }) => length > 1).flat();
      const meaningful = parts.filter((part) => !isStopWord([part]));
      return meaningful.map((part) => ({ ...this.keywordFor([part]), weight: WEIGHTS.partOfAName }));
    }

    /**
     * Let the last keyword also stand for the words that begin with it. Return the most frequent of them, unless the
     * keyword is a word itself.
     * @param {Keyword[]} keywords
     * @param {string[][]} words All words of the query, including the stop words.
     */
    completeLastWord(keywords, words) {
      const keyword = keywords.at(-1);
      if (!keyword || keyword.typed !== words.at(-1)?.join(" ")) return undefined;
      const beginning = keyword.typed.toLowerCase().replaceAll("_", "");
      const isWord = this.spelling.counts.has(beginning);
      const completions = this.spelling.words.filter((word) => word.startsWith(beginning)).slice(0, MOST_COMPLETIONS);
      for (const word of completions) {
        const phrase = search.phraseOf([word]);
        if (!keyword.phrases.has(phrase)) keyword.phrases.set(phrase, isWord ? WEIGHTS.longerWord : WEIGHTS.completion);
      }
      return isWord ? undefined : completions[0];
    }
  }

  search.QueryReader = QueryReader;
})(ConsensusLab.search);
