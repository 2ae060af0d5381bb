// Finds the text that a step's editor holds in exercise.py, and puts it back. Each key is saved at once, long before
// Python has started, so this repeats consensus_lab/steps/methods.py. tests/site/steps/test_methods.py compares the two.
(function (lab) {
  "use strict";

  const INDENT = "    ";
  /** The line that begins a class, its docstring, and the blank lines after them. */
  const HEADING = /^class [^:]*:.*\n?(?:\s*?(?<=\n)(?<indent>[ \t]+)[rR]?(?<quotes>"""|''')[^]*?\k<quotes>.*\n?)?(?:[ \t]*\n)*/;
  const TOP_LEVEL_LINE = /\n(?=[A-Za-z_@]|# )/;
  /** The statement that stands in for a missing rule. */
  const QUESTION = /raise NotImplementedError\((?:\s*f?"[^"\n]*"|\s*f?'[^'\n]*')*,?\s*\)/g;

  /**
   * Where the methods of a class are in a file. Null if the class is missing.
   * @param {string} text @param {string} exercise
   */
  function bodyOf(text, exercise) {
    const classStart = text.search(new RegExp(`^class ${exercise}\\b`, "m"));
    if (classStart < 0) return null;
    const rest = text.slice(classStart);
    const lastBreak = rest.search(TOP_LEVEL_LINE);
    const block = lastBreak < 0 ? rest : rest.slice(0, lastBreak + 1);
    const heading = HEADING.exec(block);
    const headingLength = heading ? heading[0].length : block.length;
    const body = block.slice(headingLength);
    const start = classStart + headingLength;
    const indent = heading?.groups?.indent ?? /^[ \t]+/.exec(body)?.[0] ?? INDENT;
    return { start, end: start + body.trimEnd().length, indent };
  }

  /** @param {string} text */
  const withPlainLineBreaks = (text) => text.replaceAll("\r\n", "\n");

  /** Removes blank lines at the beginning, and ends with a single line break. @param {string} method */
  const tidy = (method) => `${withPlainLineBreaks(method).replace(/^(?:[ \t]*\n)+/, "").trimEnd()}\n`;

  /**
   * What the editor shows of a class, without its indentation. Null if the class is missing.
   * @param {string} file @param {string} exercise
   */
  function methodIn(file, exercise) {
    const text = withPlainLineBreaks(file);
    const body = bodyOf(text, exercise);
    if (!body) return null;
    const lines = text.slice(body.start, body.end).split("\n");
    return tidy(lines.map((line) => (line.startsWith(body.indent) ? line.slice(body.indent.length) : line)).join("\n"));
  }

  /**
   * Puts the editor's text into a file, whose other lines stay as they are. Null if the class is missing.
   * @param {string} file @param {string} exercise @param {string} method
   */
  function withMethod(file, exercise, method) {
    const text = withPlainLineBreaks(file);
    const body = bodyOf(text, exercise);
    if (!body) return null;
    const lines = tidy(method).split("\n").map((line) => (line.trim() ? body.indent + line : ""));
    let before = text.slice(0, body.start);
    if (body.start === body.end) before = before.replace(/\n*$/, "\n\n"); // It ends with the blank lines below an empty class.
    const after = text.slice(body.end).replace(/^\n+/, "");
    return before + lines.join("\n") + (after && `\n\n${after}`);
  }

  /**
   * Whether a file lacks this exercise, or still has the blank that the lesson came with.
   * @param {string} file @param {string} shipped @param {string} exercise
   */
  function isUnwritten(file, shipped, exercise) {
    const method = methodIn(file, exercise);
    const blank = methodIn(shipped, exercise) ?? "";
    if (method === null || method === blank) return true;
    // The blank of an earlier release may ask its question in other words.
    return method.replace(QUESTION, "") === blank.replace(QUESTION, "") && method.search(QUESTION) >= 0;
  }

  /**
   * The numbers of the first and the last line of a class's methods in a file, and of the `next` line that is not blank.
   * @param {string} file @param {string} exercise
   */
  function linesOf(file, exercise) {
    const text = withPlainLineBreaks(file);
    const body = bodyOf(text, exercise);
    const lineAt = (/** @type {number} */ offset) => text.slice(0, offset).split("\n").length;
    if (!body) return { first: 0, last: -1, next: -1 };
    const blankLength = text.length - body.end - text.slice(body.end).trimStart().length;
    return { first: lineAt(body.start), last: lineAt(body.end), next: lineAt(body.end + blankLength) };
  }

  lab.step.methods = { methodIn, withMethod, isUnwritten, linesOf };
})(window.ConsensusLab);
