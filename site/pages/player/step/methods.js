// Finds the text that a step's editor holds in exercise.py, and puts it back. Each key is saved at once, long before
// Python has started, so this repeats consensus_lab/course/steps/methods.py. tests/site/steps/test_methods.py compares the two.
(function (lab) {
  "use strict";

  const { INDENT, DOCSTRING, isStatement, indentationOf } = lab.source;
  /** @typedef {{from: number, text: string, code: string, isInString: boolean, continues: boolean}} Line */
  /** @type {(text: string) => Line[]} */
  const scan = lab.source.scan;
  /** The statement that stands in for a missing rule. */
  const QUESTION = /raise NotImplementedError\((?:\s*f?"[^"\n]*"|\s*f?'[^'\n]*')*,?\s*\)/g;

  /** @param {string} text */
  const withPlainLineBreaks = (text) => text.replace(/\r\n?/g, "\n");

  /** Removes blank lines at the beginning, and ends with a single line break. @param {string} method */
  const tidy = (method) => `${withPlainLineBreaks(method).replace(/^(?:[ \t]*\n)+/, "").trimEnd()}\n`;

  /**
   * Applies `change` to each line, except where the indentation is part of a string's value. A docstring moves with the code.
   * @param {string} source @param {(line: string) => string} change
   */
  function shiftedLines(source, change) {
    let isDocstring = false;
    return scan(source).map(({ text, isInString, continues }) => {
      if (!isInString) isDocstring = !continues && DOCSTRING.test(` ${text}`);
      return isInString && !isDocstring ? text : change(text);
    });
  }

  /** Turns each level of indentation into another. @param {string} method @param {string} old @param {string} level */
  function reindented(method, old, level) {
    return shiftedLines(method, (line) => line.replace(/^[ \t]+/, (indent) => indent.replaceAll(old, level))).join("");
  }

  /** A file, cut around the methods of one class. */
  class Body {
    /** @param {{exercise: string, before: string, source: string, after: string, indent: string}} pieces */
    constructor({ exercise, before, source, after, indent }) {
      this.exercise = exercise;
      this.before = before;
      this.source = source;
      this.after = after;
      this.indent = indent;
    }

    get file() { return this.before + this.source + this.after; }

    /** What the editor shows: the source without the class's indentation. */
    get method() {
      const unindented = (/** @type {string} */ line) => (line.startsWith(this.indent) ? line.slice(this.indent.length) : line);
      return tidy(shiftedLines(this.source, unindented).join(""));
    }

    /** The same file with the editor's text in this place. @param {string} method @returns {Body} */
    holding(method) {
      if (tidy(method) === this.method) return this;
      const typed = method.trim() ? tidy(method) : "";
      // Even a line that the learner has not indented gets the class's indentation, and so stays inside the class.
      const indent = (/** @type {string} */ line) => (line === "\n" ? line : this.indent + line);
      // But a comment or a continued line that stood at the margin stays there, if it is then still read as part of the class.
      const mayStay = (/** @type {Line} */ line) => !isStatement(line) && !line.text.startsWith(this.indent);
      const atMargin = new Set(scan(this.source).filter(mayStay).map(({ text }) => text));
      for (const { text } of scan(typed).filter(isStatement)) atMargin.delete(text);
      const untouched = this.#withLines(shiftedLines(typed, (line) => (atMargin.has(line) ? line : indent(line))));
      const readsBack = methodIn(untouched.file, this.exercise) === typed;
      return readsBack ? untouched : this.#withLines(shiftedLines(typed, indent));
    }

    /** @param {string[]} lines */
    #withLines(lines) {
      let { before } = this;
      if (lines.length && !this.source && !before.endsWith("\n\n")) before += "\n";
      if (this.source && !lines.length) before = before.replace(/\n+$/, "\n");
      return new Body({ ...this, before, source: lines.join("") });
    }
  }

  /** The lines of the statement that begins at a row. @param {Line[]} lines @param {number} row */
  function statementAt(lines, row) {
    let end = row + 1;
    while (lines[end]?.continues) end += 1;
    return lines.slice(row, end);
  }

  /** @param {Line[]} lines */
  const codeOf = (lines) => lines.map(({ code }) => code).join("");

  /** Splits a class after the line with its colon. Code that follows the colon gets a line of its own. @param {string} source */
  function splitHeader(source) {
    const header = codeOf(statementAt(scan(source), 0));
    let depth = 0;
    for (const { 0: sign, index } of header.matchAll(/[()[\]{}:]/g)) {
      if (sign !== ":") depth += "([{".includes(sign) ? 1 : -1;
      else if (depth === 0 && header.slice(index + 1).trim()) return [`${source.slice(0, index)}:\n`, INDENT + source.slice(index + 1).trimStart()];
    }
    return [source.slice(0, header.length), source.slice(header.length)];
  }

  /** The offset of the first line in a class's body that is not blank and follows its docstring. @param {string} body */
  function startOfMethods(body) {
    const lines = scan(body);
    const first = lines.findIndex(({ text }) => text.trim());
    if (first < 0) return body.length;
    const statement = statementAt(lines, first);
    const quoteCount = statement.map(({ text }) => text).join("").match(/"""|'''/g)?.length ?? 0;
    const isDocstring = DOCSTRING.test(lines[first].text) && quoteCount > 1 && /^\s*[rR]?"+\s*$/.test(codeOf(statement));
    const rest = lines.slice(isDocstring ? first + statement.length : first);
    return rest.find(({ text }) => text.trim())?.from ?? body.length;
  }

  /** Null if the class is missing. @param {string} file @param {string} exercise */
  function bodyOf(file, exercise) {
    const text = withPlainLineBreaks(file).replace(/\n?$/, "\n");
    const place = lab.classIn(text, exercise);
    if (!place) return null;
    const end = text.indexOf("\n", place.to) + 1;
    const [header, rest] = splitHeader(text.slice(place.from, end));
    const start = startOfMethods(rest);
    const before = text.slice(0, place.from) + header + rest.slice(0, start);
    const indent = scan(rest).filter(isStatement).map(({ code }) => indentationOf(code)).find(Boolean) ?? INDENT;
    return new Body({ exercise, before, source: rest.slice(start), after: text.slice(end), indent });
  }

  /** What the editor shows of a class. Null if the class is missing. @param {string} file @param {string} exercise */
  function methodIn(file, exercise) {
    return bodyOf(file, exercise)?.method ?? null;
  }

  /**
   * The method that an exercise was given with, indented like its class in `file`.
   * @param {string} file @param {string} shipped @param {string} exercise
   * @param {string} start a step's faulty rule; without one, this is the blank of the shipped file
   */
  function givenMethod(file, shipped, exercise, start = "") {
    const indent = bodyOf(file, exercise)?.indent ?? INDENT;
    if (start) return reindented(tidy(start), INDENT, indent);
    const blank = bodyOf(shipped, exercise);
    return blank ? reindented(blank.method, blank.indent, indent) : "";
  }

  /** The CRC-32 of a method's words, by which Python knows the blanks of earlier releases. @param {string} method */
  function checksumOfWords(method) {
    let sum = ~0;
    for (const byte of new TextEncoder().encode(method.trim().split(/\s+/).join(" "))) {
      sum ^= byte;
      for (let bit = 0; bit < 8; bit += 1) sum = (sum >>> 1) ^ (sum & 1 ? 0xedb88320 : 0);
    }
    return ~sum >>> 0;
  }

  /**
   * Whether a file lacks this exercise, or still has the blank that the lesson came with.
   * @param {string} file @param {string} shipped @param {string} exercise
   * @param {number[]} released the checksums of this exercise's blanks and starting code in earlier releases
   */
  function isUnwritten(file, shipped, exercise, released = []) {
    const method = methodIn(file, exercise);
    if (method === null) return true;
    // The blank of an earlier release may ask its question in other words.
    const withoutQuestion = method.replace(QUESTION, "");
    if (released.includes(checksumOfWords(withoutQuestion))) return true;
    return method.includes("raise NotImplementedError") && withoutQuestion === givenMethod(file, shipped, exercise).replace(QUESTION, "");
  }

  /**
   * The code of one rule among the methods of a class, without comments and layout. Empty if it is not there,
   * or if no call can get past the blank's question.
   * @param {string} method @param {string} rule
   */
  function codeOfRule(method, rule) {
    const lines = scan(method.replace(QUESTION, "raise NotImplementedError"));
    const start = lines.findLastIndex(({ code }) => /^(?:async +)?def +(\w+)/.exec(code)?.[1] === rule);
    if (start < 0) return "";
    const end = lines.findIndex((line, row) => row > start && isStatement(line) && !indentationOf(line.code));
    const own = lines.slice(start, end < 0 ? undefined : end);
    const statements = own.slice(1).filter(isStatement);
    const question = `${indentationOf(statements[0]?.code ?? "")}raise NotImplementedError`;
    const alwaysAsks = statements.at(-1)?.code.startsWith(question) && !/\breturn\b/.test(codeOf(own));
    return alwaysAsks ? "" : codeOf(own).replace(/\s+/g, "");
  }

  /**
   * Whether a rule is the learner's own. This follows `ExerciseCode.written_rules`, for a page that has no Python yet.
   * @param {string} method @param {string} rule @param {string[]} given the exercise's blank, and its starting code in any release
   */
  function isWritten(method, rule, given) {
    const code = codeOfRule(method, rule);
    if (!code) return new RegExp(`^${rule} *=`, "m").test(method);
    return given.every((each) => codeOfRule(each, rule) !== code);
  }

  /**
   * The numbers of the first and the last line of a class's methods in a file, and of the `next` line that has code.
   * @param {string} file @param {string} exercise
   */
  function linesOf(file, exercise) {
    const body = bodyOf(file, exercise);
    if (!body) return { first: 0, last: -1, next: -1 };
    const first = body.before.split("\n").length;
    const last = first + body.source.trimEnd().split("\n").length - 1;
    return { first, last, next: last + 1 + scan(body.after).findIndex(isStatement) };
  }

  lab.step.methods = { bodyOf, methodIn, givenMethod, isUnwritten, isWritten, linesOf };
})(window.ConsensusLab);
