// The field of a <code-editor> (code.js) on a site without CodeMirror: a text area that indents.
//
// A text area cannot mark parts of its text. So it is transparent, and lies over a copy of the text whose letters are
// invisible and whose lines carry the marks. That copy also gives the text area its size, so the two scroll as one.
(function (lab) {
  "use strict";

  const TAB_WIDTH = 4;
  const MARGIN = 24; // pixels that stay in sight beside the cursor
  const MODIFIERS = ["Shift", "Control", "Alt", "Meta"];
  const STRING_OR_COMMENT = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|#.*/g;

  // -- indentation -------------------------------------------------------------------------------------------------------

  /** @param {string} text @param {number} position */
  const startOfLine = (text, position) => text.slice(0, position).lastIndexOf("\n") + 1;

  /** @param {string} text @param {number} position */
  const lineNumberAt = (text, position) => text.slice(0, position).split("\n").length;

  /** @param {string} line */
  const indentationOf = (line) => /^[ \t]*/.exec(line)?.[0] ?? "";

  /**
   * Enter keeps the line's indentation, and adds a level after a colon or an opening bracket.
   * @param {string} text @param {number} from @param {number} to @param {string} level @returns {TextChange}
   */
  function lineBreak(text, from, to, level) {
    const lineSoFar = text.slice(startOfLine(text, from), from);
    const code = lineSoFar.replace(STRING_OR_COMMENT, (found) => (found.startsWith("#") ? "" : '""'));
    const extra = /[:([{]\s*$/.test(code) ? level : "";
    // Spaces after the cursor would add to the new line's indentation, unless they are the rest of the old one.
    const surplus = lineSoFar.trim() ? indentationOf(text.slice(to)).length : 0;
    return { from, to: to + surplus, insert: `\n${indentationOf(lineSoFar)}${extra}` };
  }

  /**
   * Within a line's indentation, Backspace goes back to the previous level. Elsewhere this is null.
   * @param {string} text @param {number} from @param {number} to @param {string} level @returns {TextChange | null}
   */
  function backspace(text, from, to, level) {
    const lineSoFar = text.slice(startOfLine(text, from), from);
    if (from !== to || !/^ +$/.test(lineSoFar)) return null;
    return { from: from - (lineSoFar.length % level.length || level.length), to, insert: "" };
  }

  /**
   * Moves all lines of the selection by one level. Returns the new text, and where the selection is in it.
   * @param {string} text @param {number} from @param {number} to @param {string} level @param {boolean} outward
   */
  function shifted(text, from, to, level, outward) {
    const first = lineNumberAt(text, from);
    const last = lineNumberAt(text, Math.max(from, to - 1)); // A selection that ends at the start of a line leaves that line out.
    const lines = text.split("\n");
    const selection = { from, to };
    let start = startOfLine(text, from);
    for (let index = first - 1; index < last; index += 1) {
      const line = lines[index];
      if (outward) lines[index] = line.replace(new RegExp(`^(?: {1,${level === "\t" ? TAB_WIDTH : level.length}}|\\t)`), "");
      else if (line || first === last) lines[index] = level + line;
      const growth = lines[index].length - line.length;
      // A position moves with its line, but never into the line before it.
      if (from >= start) selection.from += Math.max(growth, start - from);
      selection.to += Math.max(growth, start - to);
      start += line.length + 1;
    }
    return { text: lines.join("\n"), ...selection };
  }

  /** @param {string} text @param {TextChange[]} changes in the order of the text */
  function withChanges(text, changes) {
    return changes.reduceRight((result, { from, to, insert }) => result.slice(0, from) + insert + result.slice(to), text);
  }

  // -- the field ---------------------------------------------------------------------------------------------------------

  /** @implements {TextField} */
  class PlainField {
    #host;
    /** @type {HTMLTextAreaElement} */
    #area = lab.element("textarea");
    /** @type {HTMLElement} */
    #copy = lab.element("div", "code-copy");
    /** @type {HTMLElement} */
    #numbers = lab.element("div", "code-numbers");
    /** @type {HTMLElement} */
    #scroller = lab.element("div", "code-scroller");
    #offer = lab.pasted.offer(() => this.#replacePasted());
    /** @type {number | null} */
    #wrongLine = null;
    #currentClass = "";
    #tabLeaves = false;
    #isEditing = false; // whether the text area's events come from a change that this class is making

    /** @param {TextFieldHost} host @param {string} text */
    constructor(host, text) {
      this.#host = host;
      const area = this.#area;
      const attributes = { "aria-label": host.label, wrap: "off", spellcheck: "false", autocapitalize: "off", autocomplete: "off", autocorrect: "off" };
      for (const [name, value] of Object.entries(attributes)) area.setAttribute(name, value);
      area.addEventListener("keydown", (event) => this.#onKey(event));
      area.addEventListener("beforeinput", (event) => this.#beforeInput(event));
      area.addEventListener("input", () => { if (!this.#isEditing) this.#afterEdit(); });
      area.addEventListener("blur", () => { this.#tabLeaves = false; });
      for (const decoration of [this.#numbers, this.#copy]) decoration.setAttribute("aria-hidden", "true");
      const sheet = lab.element("div", "code-sheet");
      sheet.append(this.#copy, area);
      this.#scroller.append(this.#numbers, sheet);
      const box = lab.element("div", "code-plain");
      box.append(this.#scroller);
      host.parent.append(box);
      this.open(text);
    }

    /** @param {string} text */
    open(text) {
      this.#area.value = text; // This also ends the browser's history of changes.
      this.select(0, 0);
      this.#wrongLine = null;
      this.#draw();
      this.#scroller.scrollTo(0, 0);
    }

    /** @param {TextChange} change */
    replace(change) {
      const { selectionStart, selectionEnd } = this.#area;
      const growth = change.insert.length - (change.to - change.from);
      const moved = (/** @type {number} */ position) => (position <= change.from ? position : Math.max(position, change.to) + growth);
      this.#apply(change);
      this.select(moved(selectionStart), moved(selectionEnd));
      this.#wrongLine = null;
      this.#draw();
    }

    /** @param {number} from @param {number} to */
    select(from, to) { this.#area.setSelectionRange(from, to); }

    focus() { this.#area.focus({ preventScroll: true }); }

    /** Scrolls only the editor, and not the page. */
    showCursor() {
      const { value, selectionStart, selectionEnd, selectionDirection } = this.#area;
      const position = selectionDirection === "backward" ? selectionStart : selectionEnd;
      const line = this.#lineAt(position);
      const scroller = this.#scroller;
      const lowest = line.offsetTop + line.offsetHeight - scroller.clientHeight;
      scroller.scrollTop = Math.min(Math.max(scroller.scrollTop, lowest), line.offsetTop);

      const x = distanceTo(line, position - startOfLine(value, position));
      const width = scroller.clientWidth - this.#numbers.offsetWidth - MARGIN;
      if (x > scroller.scrollLeft + width) scroller.scrollLeft = x - width;
      // Going left, show as much as possible of the line's start, because its indentation matters.
      else if (x < scroller.scrollLeft + MARGIN) scroller.scrollLeft = Math.max(x - width, 0);
    }

    /** @param {number} position */
    scrollToTop(position) {
      const line = this.#lineAt(position);
      this.#scroller.scrollTo(0, line.offsetTop - 2 * line.offsetHeight);
    }

    /** @param {number | null} number */
    markLine(number) {
      this.#wrongLine = number;
      this.#draw();
      if (!number) return;
      this.#copy.children[number - 1].scrollIntoView({ block: "nearest" });
      this.#scroller.scrollLeft = 0;
    }

    /** @param {string} name */
    markClass(name) {
      this.#currentClass = name;
      this.#draw();
    }

    // -- keys ------------------------------------------------------------------------------------------------------------

    /** @param {KeyboardEvent} event */
    #onKey(event) {
      if (event.isComposing || MODIFIERS.includes(event.key)) return;
      const tabLeaves = this.#tabLeaves;
      this.#tabLeaves = event.key === "Escape";
      if (event.altKey) return; // On Windows, AltGr counts as Ctrl and Alt, and types letters.
      if (event.ctrlKey || event.metaKey) {
        if (event.key !== "Enter" && event.key !== "s") return;
        event.preventDefault();
        this.#host.run();
      } else if (event.key === "Tab" && !tabLeaves) {
        event.preventDefault();
        const { value, selectionStart, selectionEnd } = this.#area;
        const result = shifted(value, selectionStart, selectionEnd, this.#host.indentFor(value), event.shiftKey);
        if (result.text === value) return;
        this.#apply(lab.changeBetween(value, result.text));
        this.select(result.from, result.to);
        this.#afterEdit();
      }
    }

    /** Enter and Backspace are handled here, because a phone's keyboard does not say which key was pressed. @param {InputEvent} event */
    #beforeInput(event) {
      if (this.#isEditing || event.isComposing || !event.cancelable) return;
      const { value, selectionStart, selectionEnd } = this.#area;
      let change = null;
      if (event.inputType === "insertLineBreak") change = lineBreak(value, selectionStart, selectionEnd, this.#host.indentFor(value));
      if (event.inputType === "deleteContentBackward") change = backspace(value, selectionStart, selectionEnd, this.#host.indentFor(value));
      if (!change) return;
      event.preventDefault();
      this.#apply(change);
      this.#afterEdit();
      this.#lineAt(this.#area.selectionEnd).scrollIntoView({ block: "nearest" }); // On a phone, the page may have to scroll too.
      this.showCursor();
    }

    #replacePasted() {
      const { value } = this.#area;
      this.focus();
      this.#apply(lab.changeBetween(value, withChanges(value, lab.pasted.fixesIn(value))));
      this.#afterEdit();
    }

    // -- changes ---------------------------------------------------------------------------------------------------------

    /**
     * Leaves the cursor after the change. Only `execCommand` adds a change to the browser's own history, for Ctrl+Z. It
     * acts on whatever has the focus, so a change that comes while the focus is elsewhere cannot be undone.
     * @param {TextChange} change
     */
    #apply({ from, to, insert }) {
      const area = this.#area;
      const wanted = withChanges(area.value, [{ from, to, insert }]);
      if (document.activeElement === area) {
        this.#isEditing = true;
        this.select(from, to);
        document.execCommand(insert ? "insertText" : "delete", false, insert);
        this.#isEditing = false;
      }
      if (area.value !== wanted) area.value = wanted;
      this.select(from + insert.length, from + insert.length);
    }

    #afterEdit() {
      this.#wrongLine = null;
      this.#draw();
      this.showCursor();
      this.#host.changed(this.#area.value);
    }

    // -- marks -----------------------------------------------------------------------------------------------------------

    /** @param {number} position */
    #lineAt(position) { return /** @type {HTMLElement} */ (this.#copy.children[lineNumberAt(this.#area.value, position) - 1]); }

    #draw() {
      const text = this.#area.value;
      const currentClass = this.#currentClass && lab.classIn(text, this.#currentClass);
      /** @type {TextChange[]} */
      const fixes = lab.pasted.fixesIn(text);
      const lines = text.split("\n");
      const copies = this.#copy.children;
      if (copies.length !== lines.length) this.#numbers.textContent = lines.map((_, index) => index + 1).join("\n");
      while (copies.length < lines.length) this.#copy.append(document.createElement("div"));
      while (copies.length > lines.length) this.#copy.lastElementChild?.remove();
      let start = 0;
      lines.forEach((line, index) => {
        const copy = copies[index];
        const end = start + line.length;
        const columnsToFix = fixes.filter(({ from }) => start <= from && from < end).map(({ from }) => from - start);
        writeLine(copy, line, columnsToFix);
        copy.classList.toggle("code-current", Boolean(currentClass) && currentClass.from <= start && start <= currentClass.to);
        copy.classList.toggle("code-wrong", index + 1 === this.#wrongLine);
        start = end + 1;
      });

      if (!fixes.length) return this.#offer.box.remove();
      if (!this.#offer.box.isConnected) this.#scroller.before(this.#offer.box);
      this.#offer.nameLine(lineNumberAt(text, fixes[0].from));
    }
  }

  /**
   * Puts a line into its element, and marks the characters in these columns.
   * @param {Element} copy @param {string} line @param {number[]} columns
   */
  function writeLine(copy, line, columns) {
    // Most lines stay as they are. If their elements are left alone, typing is quick in a long file too.
    if (copy.textContent === line && !columns.length && !copy.childElementCount) return;
    copy.replaceChildren();
    let position = 0;
    for (const column of columns) {
      copy.append(line.slice(position, column), lab.element("span", "code-pasted", line[column]));
      position = column + 1;
    }
    copy.append(line.slice(position));
  }

  /**
   * The pixels from a line's left edge to a column. They are measured, because Chinese characters are wider than others.
   * @param {Element} copy @param {number} column
   */
  function distanceTo(copy, column) {
    const texts = document.createTreeWalker(copy, NodeFilter.SHOW_TEXT);
    let remaining = column;
    while (remaining > 0 && texts.nextNode()) {
      const text = /** @type {Text} */ (texts.currentNode);
      if (remaining <= text.length) {
        const range = new Range();
        range.setStart(text, 0);
        range.setEnd(text, remaining);
        return range.getBoundingClientRect().right - copy.getBoundingClientRect().left;
      }
      remaining -= text.length;
    }
    return 0;
  }

  lab.PlainField = PlainField;
})(window.ConsensusLab);
