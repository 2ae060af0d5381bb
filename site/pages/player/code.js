// <code-editor>: the site's one editor of Python, for lessons and for figures that were taken over. Its events are
// "edited" (by the reader) and "run" (Ctrl+Enter).
//
// The text is shown by a `TextField` (tests/project/javascript/site.d.ts), which is loaded when the first editor appears. That is
// CodeMirror (code/rich.js) if the site has its bundle, and otherwise a text area (code/plain.js).
(function (lab) {
  "use strict";

  const HERE = /** @type {HTMLScriptElement} */ (document.currentScript).src;
  /** The statement that a student has to replace. Its message may be wrapped over several lines. */
  const PLACEHOLDER = /raise NotImplementedError\((?:\s*f?"[^"]*")+\s*\)/;

  /** @type {Map<string, Promise<unknown>>} */
  const scripts = new Map();

  /**
   * Loads a script or a style sheet once, by its path from this folder. Scripts run in the order in which they were asked for.
   * @param {string} path
   */
  function loadScript(path) {
    if (!scripts.has(path)) scripts.set(path, new Promise((resolve, reject) => {
      const url = new URL(path, HERE).href;
      const element = path.endsWith(".css")
        ? Object.assign(document.createElement("link"), { rel: "stylesheet", href: url })
        : Object.assign(document.createElement("script"), { src: url, async: false });
      element.onload = resolve;
      element.onerror = () => {
        scripts.delete(path);
        reject(new Error(lab.tr("{file} cannot be loaded.", { file: path.split("/").pop() })));
      };
      document.head.append(element);
    }));
    return /** @type {Promise<unknown>} */ (scripts.get(path));
  }

  /**
   * Promises the best kind of field that this site has. The bundle of CodeMirror is missing if the site was built without
   * Node.js, and it is empty while a local server is still making it.
   * @returns {Promise<new (host: TextFieldHost, text: string) => TextField>}
   */
  async function loadEditor() {
    const bundle = loadScript("../laboratory/editor.js").catch(() => {});
    await Promise.all([bundle, ...["code/pasted.js", "code/rich.js", "code/plain.js"].map(loadScript)]);
    return window.CodeMirror ? lab.RichField : lab.PlainField;
  }

  /**
   * The smallest single change that turns one text into the other.
   * @param {string} before @param {string} after @returns {TextChange}
   */
  function changeBetween(before, after) {
    const shorter = Math.min(before.length, after.length);
    let sameAtStart = 0;
    while (sameAtStart < shorter && before[sameAtStart] === after[sameAtStart]) sameAtStart += 1;
    let sameAtEnd = 0;
    while (sameAtEnd < shorter - sameAtStart && before.at(-1 - sameAtEnd) === after.at(-1 - sameAtEnd)) sameAtEnd += 1;
    return { from: sameAtStart, to: before.length - sameAtEnd, insert: after.slice(sameAtStart, after.length - sameAtEnd) };
  }

  /** Both kinds of field know only one kind of line break. @param {string} text */
  const withPlainLineBreaks = (text) => text.replace(/\r\n?/g, "\n");

  class CodeEditor extends HTMLElement {
    label = "";
    /** @type {Members} Those under "" are for `self` outside any class. */
    members = {};
    /** @type {Promise<void> | undefined} Fulfilled when the field is there. */
    ready;
    /** @type {TextField | undefined} */
    field;
    /** @type {(() => string) | undefined} One level of indentation, if the text alone cannot tell. */
    indent;
    #text = "";

    connectedCallback() {
      if (this.ready) return;
      this.addEventListener("keydown", (event) => event.stopPropagation()); // the player and the theme have keys of their own
      this.ready = loadEditor().then((Field) => { this.field = new Field(this.#host(), this.#text); });
      this.ready.catch((error) => { this.textContent = error.message; });
    }

    /** @returns {TextFieldHost} */
    #host() {
      return {
        parent: this,
        label: `${this.label}. ${lab.tr("Esc, then Tab leaves the editor")}`,
        members: () => this.members,
        indentFor: (text) => this.indent?.() ?? lab.source.indentOf(text),
        run: () => { this.dispatchEvent(new Event("run")); },
        changed: (text) => {
          if (text === this.#text) return; // The page has set this text, so it is no edit of the reader's.
          this.#text = text;
          this.dispatchEvent(new Event("edited"));
        },
      };
    }

    get value() { return this.#text; }

    /** Only the part that differs is replaced, so the cursor stays where it is. */
    set value(text) {
      const before = this.#text;
      this.#text = withPlainLineBreaks(text);
      if (this.#text !== before) this.field?.replace(changeBetween(before, this.#text));
    }

    /** Shows another file. Ctrl+Z must not bring the text of the last one into it. @param {string} text */
    open(text) {
      this.#text = withPlainLineBreaks(text);
      this.field?.open(this.#text);
    }

    focus() { this.field?.focus(); }

    showCursor() { this.field?.showCursor(); }

    /** Marks the line of an error until the next change. Without a number, no line is marked. @param {number | null} number */
    markLine(number) {
      const lineCount = this.#text.split("\n").length;
      this.field?.markLine(number && number > 0 ? Math.min(number, lineCount) : null);
    }

    /** Also puts the cursor at the end of that line. @param {number} number */
    goToLine(number) {
      const endOfLine = this.#text.split("\n").slice(0, number).join("\n").length;
      this.field?.select(endOfLine, endOfLine);
      this.markLine(number);
      this.focus();
    }

    /** Draws a bar beside a class. @param {string} name */
    markClass(name) { this.field?.markClass(name); }

    /** Also scrolls to it. Its line with `raise` is selected, so that typing replaces it. @param {string} name */
    showClass(name) {
      this.markClass(name);
      const place = lab.classIn(this.#text, name);
      if (!place) return;
      const placeholder = PLACEHOLDER.exec(this.#text.slice(place.from, place.to));
      const from = placeholder ? place.from + placeholder.index : place.to;
      this.field?.select(from, from + (placeholder?.[0].length ?? 0));
      this.field?.scrollToTop(place.from);
    }
  }

  customElements.define("code-editor", CodeEditor);
  Object.assign(lab, { loadScript, loadEditor, changeBetween });
})(window.ConsensusLab = window.ConsensusLab || {});
