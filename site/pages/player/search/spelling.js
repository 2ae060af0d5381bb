// Corrects the spelling of a search query, before its words are looked up.
// The dictionary is the site's own text, so a correction is always a word that has results.
(function (search) {
  "use strict";

  /** A Latin word that is long enough to be corrected. Names with digits or underscores are left alone. */
  const WORD = /\b[a-z]{4,}\b/gi;
  /** A word of at least this many letters may have two mistakes, and a shorter word may have one. */
  const LONG_WORD = 8;
  /** @type {[RegExp, string][]} British endings with their American forms. */
  const BRITISH = [
    [/(?<=...)([iy])s(?=e|ing|ation|ab)/, "$1z"], // synchronise, analyse
    [/(?<=...)our/, "or"], // neighbour, but not four or hour
    [/dgement/, "dgment"], // acknowledgement
  ];

  /**
   * Return the number of insertions, deletions, replacements and swaps of neighbors that turn one word into the other.
   * @param {string} typed
   * @param {string} word
   */
  function editDistance(typed, word) {
    // distances[i][j] is the distance between the first i letters of `typed` and the first j letters of `word`.
    const distances = [Array.from({ length: word.length + 1 }, (_, j) => j)];
    for (let i = 1; i <= typed.length; i++) {
      const above = distances[i - 1];
      const row = [i];
      for (let j = 1; j <= word.length; j++) {
        const replacementCost = typed[i - 1] === word[j - 1] ? 0 : 1;
        row[j] = Math.min(above[j] + 1, row[j - 1] + 1, above[j - 1] + replacementCost);
        const isSwap = i > 1 && j > 1 && typed[i - 1] === word[j - 2] && typed[i - 2] === word[j - 1];
        if (isSwap) row[j] = Math.min(row[j], distances[i - 2][j - 2] + 1);
      }
      distances.push(row);
    }
    return distances[typed.length][word.length];
  }

  class Spelling {
    /** @param {{ title: string, text: string, tags?: string[] }[]} sections The entries of the search index. */
    constructor(sections) {
      /** @type {Map<string, number>} How often each word occurs. */
      const counts = new Map();
      for (const { title, text, tags = [] } of sections) {
        // The Chinese index separates words with spaces of zero width, which also count as word boundaries.
        const plainText = `${title} ${text} ${tags.join(" ")}`.replace(/<[^>]*>/g, " ").toLowerCase();
        const words = plainText.replaceAll("_", "").match(/[a-z]{3,}/g) ?? []; // voted_for is one word, like votedFor
        for (const word of words) counts.set(word, (counts.get(word) ?? 0) + 1);
      }
      this.counts = counts;
      this.stems = new Set([...counts.keys()].map(search.stemOf));
      /** The most frequent words come first, so that they win if several corrections are equally near. */
      this.words = [...counts].sort((one, other) => other[1] - one[1]).map(([word]) => word);
    }

    /**
     * Return a query with each of its words in the spelling that the site uses.
     * @param {string} query
     */
    corrected(query) {
      return query.replace(WORD, (typed) => {
        const lowercase = typed.toLowerCase();
        const american = BRITISH.reduce((word, [ending, replacement]) => word.replace(ending, replacement), lowercase);
        if (american !== lowercase && this.beginsAWord(american)) {
          // A few names in the API have the British spelling, and they must still be found. They have capitals.
          const mayBeAName = typed !== lowercase && this.counts.has(lowercase);
          return mayBeAName ? `${american} ${typed}` : american;
        }
        // The reader may still be typing, so the beginning of a word is not a mistake.
        if (this.beginsAWord(lowercase)) return typed;
        if (this.isKnown(lowercase)) return typed;
        return this.nearestWord(lowercase) ?? typed;
      });
    }

    /**
     * Return whether the search understands a word, although the site may not have it in this form.
     * @param {string} word
     */
    isKnown(word) {
      return search.stopWords.has(word) || this.stems.has(search.stemOf(word)) || search.synonyms.has(search.phraseIn(word));
    }

    /** @param {string} letters */
    beginsAWord(letters) {
      return this.words.some((word) => word.startsWith(letters));
    }

    /**
     * Return the word that needs the fewest corrections, or undefined if no word is near enough.
     * @param {string} typed
     */
    nearestWord(typed) {
      const mostMistakes = typed.length >= LONG_WORD ? 2 : 1;
      for (let mistakes = 1; mistakes <= mostMistakes; mistakes++) {
        const candidates = this.words.filter((word) => Math.abs(word.length - typed.length) <= mistakes);
        const nearest = candidates.find((word) => editDistance(typed, word) <= mistakes);
        if (nearest) return nearest;
      }
      return undefined;
    }
  }

  search.Spelling = Spelling;
})(ConsensusLab.search);
