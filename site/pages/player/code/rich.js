// The field of a <code-editor> (code.js) on a site that has CodeMirror. It adds colors, completion and search.
(function (lab) {
  "use strict";

  /**
   * The members of a class: those in `known`, those of its bases, and those that the text gives it.
   * @param {string} name @param {string} text @param {Members} known @param {string[]} seen
   * @returns {Record<string, string>}
   */
  function membersOf(name, text, known, seen = []) {
    const place = name ? lab.classIn(text, name) : { from: 0 };
    const source = place ? text.slice(place.from, place.to) : "";
    /** @type {Record<string, string>} */
    const found = {};
    for (const [, field] of source.matchAll(/\bself\.(\w+) *(?::[^=\n]+)?[|+-]?=/g)) found[field] = "";
    for (const [, field, type] of source.matchAll(/^ {4}(\w+): ([^=#\n]+)/gm)) found[field] = type.trim();
    for (const [, method, parameters] of source.matchAll(/\bdef (\w+)\(self,? ?([^)]*)/g)) found[method] = `(${parameters})`;
    const bases = /^class \w+\((.*)\)/.exec(source)?.[1].match(/\w+/g) ?? [];
    const inherited = bases.filter((base) => !seen.includes(base)).map((base) => membersOf(base, text, known, [...seen, base]));
    return Object.assign(found, ...inherited, known[name]);
  }

  /**
   * The class of a variable, judged by the text before it. It is "" for `self` outside any class, and null if unknown.
   * @param {string} variable @param {string} textBefore
   */
  function classOf(variable, textBefore) {
    const last = (/** @type {RegExp} */ pattern) => [...textBefore.matchAll(pattern)].pop()?.[1] ?? "";
    if (variable === "self") return last(/^class (\w+)/gm);
    const annotation = new RegExp(`\\b${variable}: (\\w+)`).exec(last(/\bdef \w+\(([^)]*)/g))?.[1];
    return annotation ?? (variable === "ctx" ? "Context" : null);
  }

  /**
   * What may follow `ctx.`, `self.`, or a parameter whose class is annotated.
   * @param {any} context @param {Members} known
   */
  function completions(context, known) {
    const [, variable, begun] = /^(\w+)\.(\w*)$/.exec(context.matchBefore(/[\w.]+/)?.text) ?? [];
    if (!variable) return null;
    const token = CodeMirror.syntaxTree(context.state).resolveInner(context.pos, -1);
    if (/Comment|^String/.test(token.name)) return null;
    const text = context.state.doc.toString();
    const name = classOf(variable, text.slice(0, context.pos));
    if (name === null) return null;
    const members = membersOf(name, text, { Context: lab.contextMembers, ...known });
    // A name that is complete needs no list, which would take the Enter that was meant to end the line.
    if (Object.hasOwn(members, begun) && !context.explicit) return null;
    const options = Object.entries(members).map(([label, detail]) => {
      const isOwnField = variable === "self" && detail && !detail.startsWith("(");
      return { label, detail, boost: isOwnField ? 1 : 0 };
    });
    return { from: context.pos - begun.length, options };
  }

  /** Marks the characters that Python refuses, and offers to replace them (pasted.js). */
  function pastedCharacters() {
    const { Decoration, EditorView, StateField, isolateHistory, showPanel } = CodeMirror;
    const field = StateField.define({
      create: (/** @type {any} */ state) => lab.pasted.fixesIn(state.doc.toString()),
      update: (/** @type {TextChange[]} */ fixes, /** @type {any} */ change) => (change.docChanged ? lab.pasted.fixesIn(change.newDoc.toString()) : fixes),
    });
    function panel(/** @type {any} */ view) {
      const { box, nameLine } = lab.pasted.offer(() => {
        view.dispatch({ changes: view.state.field(field), annotations: isolateHistory.of("full") });
        view.focus();
      });
      const update = () => nameLine(view.state.doc.lineAt(view.state.field(field)[0].from).number);
      update();
      return { dom: box, update, top: true };
    }
    const mark = Decoration.mark({ class: "code-pasted" });
    return [
      field,
      EditorView.decorations.from(field, (/** @type {TextChange[]} */ fixes) => Decoration.set(fixes.map(({ from, to }) => mark.range(from, to)))),
      showPanel.from(field, (/** @type {TextChange[]} */ fixes) => (fixes.length ? panel : null)),
    ];
  }

  function phrases() {
    return {
      Completions: lab.tr("Completions"), Find: lab.tr("Find"), Replace: lab.tr("Replace"), replace: lab.tr("Replace"), "replace all": lab.tr("Replace all"),
      next: lab.tr("Next match"), previous: lab.tr("Previous match"), close: lab.tr("Close"),
    };
  }

  /** @param {number} lineStart @param {string} className */
  const lineMark = (lineStart, className) => CodeMirror.Decoration.line({ class: className }).range(lineStart);

  /** @implements {TextField} */
  class RichField {
    #host;
    #wrongLine = CodeMirror.StateEffect.define();
    #currentClass = "";

    /** @param {TextFieldHost} host @param {string} text */
    constructor(host, text) {
      this.#host = host;
      this.view = new CodeMirror.EditorView({ parent: host.parent, state: this.#state(text) });
    }

    /** @param {string} text */
    open(text) { this.view.setState(this.#state(text)); }

    /** @param {TextChange} change */
    replace(change) { this.view.dispatch({ changes: change, annotations: CodeMirror.isolateHistory.of("full") }); }

    /** @param {number} from @param {number} to */
    select(from, to) { this.view.dispatch({ selection: { anchor: from, head: to } }); }

    focus() { this.view.focus(); }

    showCursor() { this.view.dispatch({ scrollIntoView: true }); }

    /** @param {number} position */
    scrollToTop(position) { this.view.dispatch({ effects: CodeMirror.EditorView.scrollIntoView(position, { y: "start", yMargin: 44 }) }); }

    /** @param {number | null} number */
    markLine(number) {
      const line = number ? this.view.state.doc.line(number) : null;
      const effects = [this.#wrongLine.of(line)];
      if (line) effects.push(CodeMirror.EditorView.scrollIntoView(line.from, { yMargin: 60 }));
      this.view.dispatch({ effects });
    }

    /** @param {string} name */
    markClass(name) {
      this.#currentClass = name;
      this.view.dispatch({});
    }

    /** @param {string} text */
    #state(text) {
      const C = CodeMirror;
      const host = this.#host;
      const run = () => { host.run(); return true; }; // true keeps the key from the browser
      const keys = [{ key: "Mod-Enter", run }, { key: "Mod-s", run }, { key: "Tab", run: C.acceptCompletion }, C.indentWithTab];
      // Also an Esc that closes a list or ends a selection frees the next Tab.
      const keydown = (/** @type {KeyboardEvent} */ { key }, /** @type {any} */ view) => { if (key === "Escape") view.setTabFocusMode(10000); };
      const complete = (/** @type {any} */ context) => completions(context, host.members());
      const indentUnit = C.indentUnit.compute(["doc"], (/** @type {any} */ { doc }) => host.indentFor(doc.toString()));
      return C.EditorState.create({ doc: text, extensions: [
        C.keymap.of([...keys, ...C.defaultKeymap, ...C.historyKeymap, ...C.searchKeymap]), C.EditorView.domEventObservers({ keydown }),
        C.lineNumbers(), C.highlightActiveLineGutter(), C.highlightSpecialChars(), C.history(), C.bracketMatching(), C.indentOnInput(),
        C.python(), indentUnit, C.syntaxHighlighting(C.classHighlighter), C.EditorView.lineWrapping,
        C.autocompletion({ override: [complete], icons: false, maxRenderedOptions: 12 }),
        this.#wrongLineMark(), this.#classMark(), pastedCharacters(), C.EditorState.phrases.of(phrases()),
        C.EditorView.contentAttributes.of({ "aria-label": host.label, tabindex: "0" }),
        C.EditorView.updateListener.of((/** @type {any} */ update) => { if (update.docChanged) host.changed(update.state.doc.toString()); }),
      ] });
    }

    #wrongLineMark() {
      const { Decoration, EditorView, StateField } = CodeMirror;
      return StateField.define({
        create: () => Decoration.none,
        update: (/** @type {any} */ marks, /** @type {any} */ change) => {
          const told = change.effects.find((/** @type {any} */ effect) => effect.is(this.#wrongLine));
          if (told?.value) return Decoration.set(lineMark(told.value.from, "code-wrong"));
          return told || change.docChanged ? Decoration.none : marks;
        },
        provide: (/** @type {any} */ field) => EditorView.decorations.from(field),
      });
    }

    #classMark() {
      return CodeMirror.EditorView.decorations.of((/** @type {any} */ { state: { doc } }) => {
        const place = this.#currentClass && lab.classIn(doc.toString(), this.#currentClass);
        if (!place) return CodeMirror.Decoration.none;
        const marks = [];
        for (let start = place.from; start <= place.to; start = doc.lineAt(start).to + 1) marks.push(lineMark(start, "code-current"));
        return CodeMirror.Decoration.set(marks);
      });
    }
  }

  lab.RichField = RichField;
})(window.ConsensusLab);
