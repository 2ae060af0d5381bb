// Finds the classes in a Python file, which need not be valid. Each key is saved long before Python has started, so this
// does with a scanner what consensus_lab/grading/exercise_text.py does with Python's parser. Where a syntax error leaves
// it unclear, a line stays with the class above it. tests/site/steps/test_methods.py compares the two.
(function (lab) {
  "use strict";

  const INDENT = "    ";
  const COMMENT_OR_STRING = /#[^\n]*|("""|''')(?:\\[^]|[^\\])*?\1|"(?:\\[^]|[^"\\\n])*"|'(?:\\[^]|[^'\\\n])*'/g;
  const DEFINITION = /^(?:@|(?:class|def|async +def)\s)/;
  const END_OF_HEADER = /^\s*(?:class |def |async def |\)).*:\s*(?:#.*)?$/;
  const MAY_BEGIN_STATEMENT = /^(?!(?:else|elif|except|finally)\b)[^\s)\]}]/;
  const OPENS_VALUE = /^\s+(?:[\w.]+ = |return |[\w.]+\()[rRfF]?(?:"""|''')/;
  const ONLY_IN_A_BLOCK = /^(?:return|yield|await|break|continue)\b/;
  const UNFINISHED = /[-+/=<>|&:([{]\s*$/;
  /** The beginning of an indented line that opens with triple quotes. */
  const DOCSTRING = /^[ \t]+[rR]?(?:"""|''')/;
  const REMEMBERED_SCANS = 32;

  /**
   * @typedef {object} Line
   * @property {number} from its offset in the file
   * @property {string} text with its line break
   * @property {string} code the same with spaces for its comment, and with a quote for each character of a string
   * @property {boolean} isInString whether it begins inside a string
   * @property {boolean} continues whether a string, a bracket or a backslash joins it to the line before it
   */

  /** @param {string} line */
  const indentationOf = (line) => /^[ \t]*/.exec(line)?.[0] ?? "";

  /** Whether a statement begins in this line. @param {Line} line */
  const isStatement = ({ code, continues }) => !continues && Boolean(code.trim());

  /** To a scanner, the quotes that open the next docstring or value close a string that was left open. @param {string} string */
  function wasLeftOpen(string) {
    const [last, beforeLast] = string.split("\n").reverse();
    if (beforeLast === undefined) return false;
    return OPENS_VALUE.test(last) || (DOCSTRING.test(last) && END_OF_HEADER.test(beforeLast));
  }

  /** A text of the same length, in which comments and strings cannot be taken for code. @param {string} text */
  function masked(text) {
    const pattern = new RegExp(COMMENT_OR_STRING);
    let code = "";
    for (let match = pattern.exec(text); match; match = pattern.exec(text)) {
      const [token] = match;
      const length = wasLeftOpen(token) ? token.indexOf("\n") : token.length;
      code += text.slice(code.length, match.index) + (token.startsWith("#") ? " " : '"').repeat(length);
      pattern.lastIndex = code.length;
    }
    return code + text.slice(code.length);
  }

  /** Marks the lines inside each bracket that is closed again. No bracket can contain a definition. @param {Line[]} lines */
  function joinBrackets(lines) {
    /** @type {number[]} */
    let openedAt = [];
    lines.forEach(({ code }, row) => {
      if (DEFINITION.test(code)) openedAt = [];
      for (const [bracket] of code.matchAll(/[()[\]{}]/g)) {
        if ("([{".includes(bracket)) {
          openedAt.push(row);
        } else {
          const first = openedAt.pop() ?? row;
          for (const line of lines.slice(first + 1, row + 1)) line.continues = true;
        }
      }
    });
  }

  /** @type {Map<string, Line[]>} After each key, every step of the page asks about the same texts. */
  const scans = new Map();

  /** @param {string} file @returns {Line[]} */
  function scan(file) {
    const known = scans.get(file);
    if (known) return known;
    const wholeCode = masked(file);
    const lines = [...file.matchAll(/[^\n]*\n|[^\n]+/g)].map(({ 0: text, index: from }) => {
      const code = wholeCode.slice(from, from + text.length);
      const isInString = wholeCode[from - 1] === '"';
      const followsBackslash = wholeCode[from - 2] === "\\" && !DEFINITION.test(code);
      return { from, text, code, isInString, continues: isInString || followsBackslash };
    });
    joinBrackets(lines);
    if (scans.size >= REMEMBERED_SCANS) scans.clear();
    scans.set(file, lines);
    return lines;
  }

  /** Whether the unindented line at `row` seems to belong to the definition above it. @param {Line[]} lines @param {number} row */
  function hasLostIndentation(lines, row) {
    const limit = lines.findIndex(({ code }, index) => index >= row && DEFINITION.test(code));
    const rest = lines.slice(row, limit < 0 ? undefined : limit).filter(({ code }) => code.trim());
    let depth = 0;
    let previous = "";
    for (const { code, continues } of rest) {
      if (!continues) {
        const isDeeper = indentationOf(code).length > depth;
        if (isDeeper !== previous.endsWith(":")) return true;
        depth = indentationOf(code).length;
      }
      previous = code.trimEnd();
    }
    const isBroken = UNFINISHED.test(previous) || rest.some(({ code }) => ONLY_IN_A_BLOCK.test(code));
    const touchesDefinition = Boolean(lines[row - 1].code.trim());
    return isBroken && (touchesDefinition || rest.some(({ code }) => code.includes("self.")));
  }

  /** The row of the top-level statement that follows the one at `start`. @param {Line[]} lines @param {number} start */
  function rowOfNextStatement(lines, start) {
    for (let row = start + 1; row < lines.length; row += 1) {
      const { code, continues } = lines[row];
      if (!continues && MAY_BEGIN_STATEMENT.test(code) && !hasLostIndentation(lines, row)) return row;
    }
    return lines.length;
  }

  /** The row after the last line of a class. @param {Line[]} lines @param {number} next the row of the next statement */
  function rowAfterClass(lines, next) {
    const isOwn = (/** @type {Line} */ { text, isInString }) => isInString || (text.trim() && !text.startsWith("#"));
    const endOfCode = lines.slice(0, next).findLastIndex(isOwn) + 1;
    // Comments directly below the code are usually its last lines, commented out, unless they touch the next statement.
    let end = endOfCode;
    while (end < next && lines[end].text.startsWith("#")) end += 1;
    return end === next && next < lines.length ? endOfCode : end;
  }

  /**
   * Where a class begins and ends, and where the `next` statement begins. Null if it is not there.
   * If the file defines the class twice, this is the later one, since that is the one that runs.
   * @param {string} file @param {string} name
   */
  function classIn(file, name) {
    const lines = scan(file);
    const start = lines.findLastIndex(({ code }) => /^class +([\p{L}\p{N}_]+)/u.exec(code)?.[1] === name);
    if (start < 0) return null;
    const next = rowOfNextStatement(lines, start);
    const last = lines[rowAfterClass(lines, next) - 1];
    return { from: lines[start].from, to: last.from + last.text.trimEnd().length, next: lines[next]?.from ?? file.length };
  }

  /** One level of indentation, as the first class or function of a text has it. @param {string} text */
  function indentOf(text) {
    const statements = scan(text).filter(isStatement).map(({ code }) => code);
    const first = statements.find((code, index) => indentationOf(code) && DEFINITION.test(statements[index - 1] ?? ""));
    return first ? indentationOf(first) : INDENT;
  }

  lab.classIn = classIn;
  lab.source = { INDENT, DOCSTRING, scan, isStatement, indentationOf, indentOf };
})(window.ConsensusLab);
