// The last part of a step, "Write the rule". The editor holds one method of the lesson's exercise.py.
//
// Only the exercise's tests give a verdict. The story on the reader's rule is only a picture, because a rule that does
// nothing also survives most stories. So a story without harm is shown only after a pass.
//
// The verdict's sentence and the picture always come from one run, because different runs use the same names for their
// nodes and values. A failed rule gets its failing case, and "Run it until it breaks" replaces both.
(function (lab) {
  "use strict";

  const { make, button, fill, built, shapesOf, marks, withCode } = lab.lesson;
  const { Bar, methods, report: wording, storedRun, showRun, play, bringIntoView, scrollDown, reasonOf } = lab.step;
  const MAIN = "exercise.py";
  const REPLAY = "consensus_lab.site.browser.grading.step_replay:replayed";
  const ISOLATE = "consensus_lab.site.browser.grading.step_replay:isolated";
  const MARGIN = 10; // pixels between the edge of the window and what is scrolled into it

  /**
   * @typedef {object} Failure
   * @property {any} test the failed test, with its picture
   * @property {Record<string, string>} files the files that were graded
   * @property {any} run the story if it shows harm, or else the search's answer; null before the search
   * @property {HTMLElement} account the part of the verdict that is about the run in the picture
   * @property {any[]} words what `account` says about the failing case
   * @property {number | null} line the line of the editor at which that case has failed
   */

  /** Whether one edit has removed several lines, as typing over a selection does. @param {string} before @param {string} after */
  function erasesLines(before, after) {
    const kept = new Set(after.split("\n").map((line) => line.trim()));
    return before.split("\n").filter((line) => line.trim() && !kept.has(line.trim())).length > 1;
  }

  /** The pictures of a run come from a Python in which the reader's code has run. @param {any} run */
  function withOnlyShapes(run) {
    if (run.deck) run.deck.rounds = run.deck.rounds.map((/** @type {object} */ round) => lab.withPictures(round, shapesOf));
    return run;
  }

  /** The verdict above a run reports its violation, so the captions only say what happens. @param {any} run */
  function withoutViolation(run) {
    const rounds = run.deck.rounds.map((/** @type {any} */ round) => (round.violation ? { ...round, caption: null } : round));
    return { ...run, deck: { ...run.deck, rounds } };
  }

  class WritingPart {
    name = "exercise";
    title = lab.tr("Write the rule");
    labels = {
      unwritten: lab.tr("One method in Python"),
      open: lab.tr("Write it here anyway"),
      run: lab.tr("Run my rule"),
      show: lab.tr("Show the solution"),
      solution: lab.tr("One solution"),
      read: lab.tr("You have read this rule. You can write it at any time."),
    };
    bar = new Bar();
    desktop = make("div.step-desktop"); // holds the editor
    buttons = make("div.step-buttons");
    saved = make("span.step-saved");
    notice = make("p.step-notice", { role: "alert" });
    hints = make("div.step-hints", { "aria-live": "polite" });
    solution = make("div.step-solution", { tabindex: -1 });
    board = make("div.step-result");
    /** @type {any} */
    editor = null;
    /** @type {Promise<void> | null} */
    #opening = null;
    /** @type {string | null} The method that the stored file had when the editor last agreed with it. */
    #seen = null;
    /** @type {string | null} The method that "Start over" has just replaced. */
    #discarded = null;
    #isRunning = false;
    #isSaving = false;
    #buttonsState = "";

    /** @param {any} card */
    constructor(card) {
      this.card = card;
      this.desk = card.desk;
      this.engine = card.desk.engine;
      this.facts = card.facts.exercise;
      if (this.facts.methodCount > 1) this.labels.unwritten = lab.tr("{count} methods in Python", { count: this.facts.methodCount });
      this.exercise = this.desk.lesson.exercises.find((/** @type {any} */ { name }) => name === this.facts.name);
      const calls = this.exercise.calls
        && make("details.step-fold.step-calls", make("summary", lab.tr("What you can use")), this.#fromHandout(this.exercise.calls));
      const task = make("div.step-task", this.#fromHandout(this.exercise.task), calls);
      // In a wide window, the code, its verdict and its run stand beside all that there is to read.
      const panel = make("div.step-panel", this.desktop, make("div.step-toolbar", this.buttons, this.saved), this.notice);
      this.code = make("div.step-code", panel, this.bar.box, this.board);
      this.box = make("div.step-writing", task, this.code, make("div.step-help", this.hints, this.solution));
      this.box.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
        if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey) || !this.isOpen) return;
        event.preventDefault(); // Otherwise the key also presses the button that has the focus.
        this.run();
      });
    }

    get state() { return this.desk.stateOf(this.facts.name); }

    get isDone() { return this.state === "passed"; }

    get isOpen() { return Boolean(this.editor); }

    /** A phone first offers to show the rule, because typing there is hard and Python is a large download. */
    get opensByItself() {
      const { isPhone, lesson, work } = this.desk;
      // Adding a new exercise to older work needs Python, too.
      const isUpToDate = lesson.exercises.every((/** @type {any} */ { name }) => work.record.known.includes(name));
      return !isPhone || (this.state !== "unwritten" && isUpToDate);
    }

    get subtitle() {
      const unwritten = this.card.progress.read ? lab.tr("Read, but not written") : this.labels.unwritten;
      /** @type {Record<string, string>} */
      const words = { passed: lab.tr("Written, and tested"), failed: lab.tr("Fails a test"), untested: lab.tr("Not tested yet"), unwritten };
      return words[this.state];
    }

    /** Adapts a text that was written for the lesson's page. @param {string} html */
    #fromHandout(html) {
      const text = built(html);
      const page = this.desk.addressOf(this.facts.name).split("#")[0];
      for (const link of text.querySelectorAll('a[href^="#handout-"]')) link.href = `${page}#${link.getAttribute("href").slice("#handout-".length)}`;
      for (const story of text.querySelectorAll("button[data-play]")) story.replaceWith(make("code", story.textContent));
      return text;
    }

    /** @param {boolean} byReader false if the page has only returned to this part after a reload */
    open(byReader) {
      this.update();
      if (!this.opensByItself) return;
      if (byReader) this.openEditor();
      else lab.whenNear(this.desktop, () => this.openEditor());
    }

    // -- the editor ------------------------------------------------------------------------------------------------------

    openEditor() {
      this.#opening ??= this.makeEditor().catch((error) => {
        this.#opening = null;
        fill(this.desktop, make("p.step-note", { role: "alert" }, lab.tr("The editor cannot be opened: {reason}", { reason: reasonOf(error) })));
      });
      return this.#opening;
    }

    async makeEditor() {
      const { name, rule, start } = this.facts;
      const { members } = this.desk.lesson;
      fill(this.desktop, make("p.step-note", lab.tr("One moment …")));
      await Promise.all([this.desk.provide(name), lab.loadEditor()]);
      const editor = /** @type {any} */ (document.createElement("code-editor"));
      Object.assign(editor, { label: lab.tr("Your rule {rule}", { rule }), members: { ...members, "": members[name] } });
      editor.indent = () => this.desk.bodyOf(name)?.indent;
      editor.open(this.#textForEditor());
      editor.addEventListener("edited", () => this.#save());
      editor.addEventListener("run", () => this.run());
      this.#seen = this.desk.methodOf(name);
      this.caption = make("p.step-caption", start && lab.tr("The editor starts with a faulty rule. Repair it."));
      fill(this.desktop, this.caption, editor);
      await editor.ready;
      this.editor = editor;
      this.update();
    }

    /** The file keeps its blank until the reader edits or runs the faulty rule. */
    #textForEditor() {
      const method = this.state === "unwritten" ? this.#given(this.facts.start) : this.desk.methodOf(this.facts.name);
      return method.trimEnd();
    }

    /** The step's faulty rule, or else its blank, in the file's own indentation. @param {string} start */
    #given(start) { return methods.givenMethod(this.desk.text, this.desk.lesson.shipped, this.facts.name, start); }

    #save() {
      if (!this.editor) return;
      this.#isSaving = true;
      const why = erasesLines(this.#seen ?? "", this.editor.value) ? "erased" : undefined;
      this.desk.write(this.facts.name, this.editor.value, this.#seen, why);
      this.#isSaving = false;
      this.card.noteWork();
      this.#seen = this.desk.methodOf(this.facts.name);
    }

    /** @param {number} line */
    async goToLine(line) {
      this.card.go(this);
      await this.openEditor();
      bringIntoView(this.desktop, "center");
      this.editor?.goToLine(line);
    }

    // -- starting over, and going back -----------------------------------------------------------------------------------

    /** The present method is kept, and the other exercises stay as they are. @param {string} method @param {string} why */
    #replace(method, why) {
      const { name } = this.facts;
      this.bar.show("none");
      fill(this.board);
      this.desk.write(name, method, this.desk.methodOf(name), why);
    }

    #startOver() {
      this.#discarded = this.desk.methodOf(this.facts.name);
      this.#replace(this.#given(""), "reset");
    }

    #chooseVersion() {
      lab.lesson.chooseVersion(this.desk.earlierMethods(this.facts.name), (/** @type {any} */ { text }) => this.#replace(text, "back"));
    }

    #buttonsToGoBack() {
      const discarded = this.#discarded;
      const isBegun = this.state !== "unwritten";
      return [
        isBegun && button("step-reset.step-link", lab.tr("Start over"), () => this.#startOver()),
        !isBegun && discarded && button("step-reset.step-link", lab.tr("Undo starting over"), () => this.#replace(discarded, "back")),
        this.#hasVersions && button("step-versions.step-link", lab.tr("Earlier versions"), () => this.#chooseVersion()),
      ];
    }

    get #hasVersions() { return this.desk.work.record.earlier.length > 0; }

    // -- what follows from the stored work, which may also change in another tab -----------------------------------------

    update() {
      const stored = this.desk.methodOf(this.facts.name);
      if (this.editor && !this.#isSaving && stored !== this.#seen) {
        this.#seen = stored;
        this.editor.value = this.#textForEditor();
      }
      this.#showButtons();
      this.#showHints();
      this.#showSaving();
      if (this.#isRunning) return;
      if (this.desk.text !== this.gradedFile) this.bar.words.querySelector(".step-unfinished")?.remove();
      if (this.isDone && this.bar.tone !== "good") {
        this.#showSuccess();
      } else if (!this.isDone && this.bar.tone === "good") {
        this.bar.show("plain", [make("p", lab.tr("Your code has changed since it passed. Run it again."))]);
        fill(this.board);
      }
      // Each verdict other than a pass has a note for this case, which only `data-old` shows.
      this.bar.box.toggleAttribute("data-old", this.state !== "failed" && stored !== this.graded && Boolean(this.bar.words.querySelector(".step-old")));
    }

    #showButtons() {
      const { hints } = this.exercise;
      const hintCount = this.desk.work.record.hints[this.facts.name] ?? 0;
      const state = `${this.isOpen} ${this.opensByItself} ${this.#isRunning} ${hintCount} ${this.state} ${this.#hasVersions}`;
      if (state === this.#buttonsState) return;
      this.#buttonsState = state;

      const showRule = (/** @type {string} */ look) => this.facts.hasSolution && button(`step-show.${look}`, this.labels.show, () => this.showRule());
      if (!this.isOpen) {
        const open = (/** @type {string} */ look) => button(`step-anyway.${look}`, this.labels.open, () => this.openEditor().then(() => this.editor?.focus()));
        if (this.opensByItself) fill(this.buttons, showRule("step-link"));
        else if (this.desk.isPhone) fill(this.buttons, showRule("step-primary"), open("step-link"));
        else fill(this.buttons, open("step-primary"), showRule("step-link"));
        return;
      }
      const run = this.#isRunning
        ? button("step-run.step-plain", lab.tr("Stop"), () => this.engine.grader.stop())
        : button(`step-run.${this.isDone ? "step-plain" : "step-primary"}`, this.labels.run, () => this.run(), { title: "Ctrl+Enter", "aria-keyshortcuts": "Control+Enter" });
      const openHint = () => {
        this.desk.change((/** @type {any} */ record) => { record.hints[this.facts.name] = hintCount + 1; });
        bringIntoView(this.hints.lastElementChild);
      };
      const hint = hintCount < hints.length && button("step-hint.step-link", hintCount ? lab.tr("Another hint") : lab.tr("Hint"), openHint);
      fill(this.buttons, run, hint, showRule("step-link"), !this.#isRunning && this.#buttonsToGoBack());
    }

    #showHints() {
      const count = this.desk.work.record.hints[this.facts.name] ?? 0;
      for (const { title, html } of this.exercise.hints.slice(this.hints.children.length, count)) {
        this.hints.append(make("div.step-hint-text", make("strong", title), this.#fromHandout(html)));
      }
    }

    #showSaving() {
      const { work, notice } = this.desk;
      const isBegun = this.state !== "unwritten";
      if (this.caption) this.caption.style.visibility = isBegun ? "hidden" : ""; // It keeps its room, so the editor stays where it is.
      const warning = this.isOpen ? (work.trouble && lab.tr("Your work is not saved, because this browser cannot store it. Copy your code before you leave.")) || notice : "";
      if (this.notice.textContent !== warning) this.notice.textContent = warning;
      const isSaved = this.isOpen && isBegun && !work.trouble;
      if (isSaved === this.saved.hasChildNodes()) return;
      const place = make("a", { href: this.desk.addressOf(this.facts.name) }, lab.tr("Saved in this browser only"));
      const backup = button("step-export.step-link", lab.tr("Export all progress"), () => lab.lesson.files.exportAll(this.desk));
      fill(this.saved, isSaved && [place, " · ", backup]);
    }

    // -- running the rule ------------------------------------------------------------------------------------------------

    async run() {
      if (this.#isRunning) return;
      this.#isRunning = true;
      lab.lesson.stopSearch(this.engine.grader);
      this.#save();
      this.#removeRunOfSolution(); // It would stand between the editor and the verdict.
      this.editor?.markLine(null);
      this.board.style.minHeight = `${this.board.offsetHeight}px`; // so that the page does not jump between two runs
      fill(this.board);
      try {
        if (!this.desk.hasPython) await this.#startPython();
        this.bar.show("busy", [make("p", lab.tr("The tests are running …"))]);
        bringIntoView(this.bar.box);
        await this.desk.addImports(this.facts.name);
        const { files, lesson } = this.desk;
        const typed = this.editor?.value ?? "";
        this.gradedFile = files[MAIN];
        this.graded = this.desk.methodOf(this.facts.name);
        // Other steps may be half-written. What is judged is a copy without them, which has the same line numbers.
        const { text, unfinished, advice } = await this.engine.grader.call(ISOLATE, { files, exercise: this.facts.name });
        const judged = { ...files, [MAIN]: text };
        const lines = new wording.Lines(text, this.facts.name, typed);
        const replay = await this.#replay(judged);
        const editor = { ...lines.range, top: lines.top };
        const report = await this.engine.grader.grade(judged, { only: this.facts.name, briefly: true, editor });
        this.desk.change((/** @type {any} */ record) => marks.remember(lesson, record, report, files));
        if (report.exercises[this.facts.name]?.passed) {
          this.#showSuccess(report);
          if (replay) this.#playOnBoard(this.#titleOfReplay, replay);
        } else {
          this.#showFailure({ ...report, advice }, judged, replay);
        }
        if (unfinished) this.bar.words.append(wording.unfinished(this, files[MAIN], unfinished));
      } catch (error) {
        const isStopped = error instanceof DOMException && error.name === "AbortError";
        this.bar.show("plain", isStopped ? [make("p", lab.tr("Stopped."))] : [make("p.step-heading", lab.tr("Not graded")), make("p", reasonOf(error))]);
        fill(this.board);
      }
      this.board.style.minHeight = "";
      this.#isRunning = false;
      this.update();
      this.#bringResultIntoView();
    }

    async #startPython() {
      const progress = make("p.step-loading");
      this.bar.show("busy", [progress]);
      bringIntoView(this.bar.box);
      const stopShowing = lab.showLoading(progress);
      // Unlike `start`, a call ends when the reader presses Stop.
      await this.engine.grader.call("builtins:bool").finally(stopShowing);
      this.desk.warmUp(); // It has started by now, which the desk has yet to learn.
    }

    /**
     * Returns the story on the reader's rule. If the file cannot be run, the tests will say why.
     * @param {Record<string, string>} files
     */
    async #replay(files) {
      if (!this.facts.replays) return null;
      const run = await lab.lesson.drawCall(this.board, this.engine.grader, REPLAY, { files, step: this.card.facts.name }).catch((/** @type {Error} */ error) => {
        if (error.name === "AbortError") throw error;
        return null;
      });
      return run && withOnlyShapes(run);
    }

    get #titleOfReplay() { return this.facts.isSameRun ? lab.tr("The same run, on your rule") : lab.tr("A run on your rule"); }

    /** @param {string} title @param {any} run @param {any[]} offers */
    async #playOnBoard(title, run, ...offers) {
      const holder = make("div");
      const note = run.note && make("p.step-note", run.note);
      fill(this.board, make("div.step-result-title", make("strong", title), offers), holder, note);
      if (!run.deck) return;
      const player = await showRun(holder, run);
      if (!holder.isConnected) return;
      if (run.step) player.go(run.step);
      play(player);
      this.#bringResultIntoView();
    }

    /** Scrolls down to the board, but never so far that the verdict leaves the window. */
    #bringResultIntoView() {
      const { top } = this.bar.box.getBoundingClientRect();
      if (top < 0 || top > innerHeight) return; // The reader has gone on reading.
      if (getComputedStyle(this.code).position === "sticky") {
        bringIntoView(this.code);
        return;
      }
      // After a failed test, the reader goes on editing, so the editor stays too. A phone has no room for that.
      const keepsEditor = !this.desk.isPhone && !this.board.querySelector("trace-player");
      const kept = keepsEditor ? this.editor ?? this.buttons : this.bar.box;
      const needed = this.board.getBoundingClientRect().bottom - innerHeight + MARGIN;
      const possible = kept.getBoundingClientRect().top - this.card.headerHeight - MARGIN;
      scrollDown(Math.min(Math.max(needed, 0), possible));
    }

    /** @param {any} [report] */
    #showSuccess(report) {
      this.bar.show("good", wording.success(this, report), [this.card.onwardButton(this, true)]);
    }

    /** @param {any} report @param {Record<string, string>} files @param {any} replay */
    #showFailure(report, files, replay) {
      const test = report.failures.find((/** @type {any} */ failure) => failure.written) ?? report.failures[0];
      if (!test) throw new Error(lab.tr("A browser cannot run the tests of this exercise."));
      const { words: [heading, ...words], line } = wording.failure(this, report, test, files[MAIN]);
      heading.append(make("span.step-old", lab.tr("The code has changed since then.")));
      const account = make("div");
      this.bar.show(test.status === "unjudged" || !test.written ? "plain" : "bad", [heading, account]);
      this.#removeRunOfSolution();
      this.#showFailingCase({ test, files, run: replay?.showsHarm ? replay : null, account, words, line });
    }

    /** @param {Failure} failure */
    #showFailingCase(failure) {
      const { test, run, line } = failure;
      fill(failure.account, failure.words);
      fill(this.bar.actions, line && this.editor && button("step-line.step-link", lab.tr("Go to line {line}", { line }), () => this.editor.goToLine(line)));
      if (this.#seen === this.graded) this.editor?.markLine(line);

      fill(this.board);
      const isOffered = run ? Boolean(run.deck) : lab.lesson.mayFindHarm(this.exercise, test);
      if (!this.editor || !test.written || !(test.picture || isOffered)) return;
      const note = make("p.step-note", { role: "status", hidden: "" });
      const picture = make("div.work-comparison");
      const offer = isOffered && button("step-harm.step-plain", lab.tr("Run it until it breaks"), () => this.#runUntilItBreaks(failure, offer, note));
      const title = test.picture && make("strong", lab.tr("The failed test"));
      fill(this.board, make("div.step-result-title", title, offer), make("div.step-failed", note, picture));
      if (test.picture) lab.lesson.drawComparison(picture, test.picture);
      this.#bringResultIntoView();
    }

    /** All that the verdict says about the failing case makes way, together with its picture. @param {Failure} failure */
    #showHarm(failure) {
      fill(failure.account, make("p", withCode(failure.run.sentence)));
      fill(this.bar.actions);
      this.editor?.markLine(null);
      const back = button("step-switch.step-link", lab.tr("The failed test"), () => this.#showFailingCase(failure));
      this.#playOnBoard(lab.tr("A run in which your rule does harm"), withoutViolation(failure.run), back);
    }

    /**
     * Plays a whole run that ends at the harm. If the search finds none, the failing case stays.
     * @param {Failure} failure @param {HTMLButtonElement} offer @param {HTMLElement} note
     */
    async #runUntilItBreaks(failure, offer, note) {
      if (!failure.run) {
        offer.setAttribute("aria-disabled", "true");
        note.hidden = false;
        note.textContent = lab.tr("Searching for a run in which your rule does harm …");
        try {
          failure.run = withOnlyShapes(await lab.lesson.searchForHarm(this.desk, failure.files, this.facts.name));
        } catch (error) {
          offer.removeAttribute("aria-disabled");
          note.hidden = error instanceof DOMException && error.name === "AbortError";
          note.textContent = lab.tr("This run cannot be drawn: {reason}", { reason: reasonOf(error) });
          return;
        }
      }
      if (!note.isConnected) return; // The reader has moved on.
      if (failure.run.deck) {
        this.#showHarm(failure);
      } else {
        offer.remove();
        note.textContent = failure.run.sentence;
      }
    }

    // -- "Show the solution" -------------------------------------------------------------------------------------------------

    /** Needs no Python, and leaves the reader's own code alone. */
    async showRule() {
      const { name } = this.desk.lesson;
      try {
        const solutions = await lab.fetchStory(`${name}.solutions`, `work/${name}.solutions.js`);
        const text = this.#fromHandout(solutions[this.facts.name]);
        text.prepend(...text.querySelectorAll(".highlight")); // first the method, and then its explanation
        fill(this.solution, make("strong", this.labels.solution), text);
        this.solution.focus({ preventScroll: true });
        this.card.note({ read: true, uncovered: true });
        const isFree = !this.#isRunning && !["good", "bad"].includes(this.bar.tone);
        if (this.facts.hasRunOfSolution && !this.#isRunning && this.isDone) fill(this.board); // One run is enough.
        if (isFree) this.bar.show("plain", [make("p", this.labels.read)], [this.card.onwardButton(this, !this.isOpen)]);
        if (this.facts.hasRunOfSolution) await this.#playSolution();
        bringIntoView(this.solution);
      } catch (error) {
        fill(this.solution, make("p.step-note", { role: "alert" }, reasonOf(error)));
      }
    }

    #removeRunOfSolution() { this.solution.querySelector(".step-result")?.remove(); }

    /** This run stands beside the rule, and not below the verdict, which is about the reader's own code. */
    async #playSolution() {
      const run = await storedRun(`${this.card.facts.files}.rule.js`);
      if (this.bar.tone === "bad") return; // In a wide window, it would stand beside the sentence of a failed test.
      const holder = make("div");
      const title = this.facts.isSameRun ? lab.tr("The same run, on this rule") : lab.tr("A run on this rule");
      this.solution.append(make("div.step-result", make("div.step-result-title", make("strong", title)), holder));
      play(await showRun(holder, run));
    }
  }

  lab.step.WritingPart = WritingPart;
})(window.ConsensusLab);
