// The workbench of a lesson. All that it shows follows from the stored work (work.js), which may also change in another tab.
(function (lab) {
  "use strict";

  const { make, button, fill, marks, same } = lab.lesson, MAIN = "exercise.py";

  class Workbench {
    file = MAIN;
    running = false;

    // A reader who `isLooking` has not asked for the editor, so Python waits until they touch it.
    constructor(lesson, linked, isLooking) {
      const work = linked ? new lab.lesson.Work(lesson, linked) : lab.lesson.workOn(lesson);
      Object.assign(this, { lesson, work, isLooking, verdict: new lab.lesson.Verdict(this) });
      document.body.append(this.box = lab.lesson.layOut(this));
      work.addEventListener("conflict", () => this.tell(lab.tr("This file was changed in two tabs at once. The other version has been kept."), this.versionsButton()));
      work.addEventListener("damaged", () => this.tell(lab.tr("The stored work on this lesson is damaged. What is left of it is kept."), this.versionsButton()));
      work.begin();
      work.addEventListener("changed", () => this.show());
      this.engine = new lab.lesson.Engine(this);
      this.editor.open(work.files[MAIN]);
      this.editor.addEventListener("edited", () => this.edit(this.editor.value));
      for (const type of ["pointerdown", "keydown"]) this.editor.addEventListener(type, () => this.wake(), { capture: true });
      this.editor.addEventListener("run", () => this.run());
      addEventListener("beforeunload", (event) => work.unsaved && event.preventDefault());
      document.addEventListener("keydown", (event) => {
        if (!document.body.classList.contains("working")) return;
        event.stopPropagation(); // for the theme, n opens the next page
        if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
        event.preventDefault(); // else the key also presses the button that has the focus, which may be Stop by then
        this.run();
      });
    }

    // `wanted` is the exercise that a link names. It is shown at once, because the rest may wait for Python to start.
    // `anchor` is the place in the handout that a link names, or null.
    async appear(wanted, anchor = null) {
      await this.editor.ready;
      this.title.focus({ preventScroll: anchor !== null });
      if (this.exercise) return anchor === null ? wanted && this.choose(wanted) : this.showHandout(anchor);
      const { lesson, work } = this;
      const first = wanted ?? lesson.exercises.find(({ name }) => name === work.record.at) ?? lesson.exercises[0];
      if (anchor === null) this.choose(first); else this.select(first); // on a phone, the editor would scroll the anchor away
      if (anchor === null && lesson.class_to_write) this.editor.showClass(lesson.class_to_write);
      const beginsWithHandout = !wanted && !lesson.opens_on_editor && !lesson.opens_with_first_stage && work.files[MAIN] === lesson.shipped;
      if (beginsWithHandout) this.showTab("handout");
      if (anchor !== null) this.showHandout(anchor);
      if (lesson.can_be_filled_in && !work.linked && work.files[MAIN] === lesson.shipped) {
        const fillIn = button("work-fill.work-plain", lab.tr("Fill in from my earlier lessons"), () => this.trying(() => lab.lesson.files.fillIn(this)));
        this.tell(lab.tr("This lesson uses rules from earlier lessons."), fillIn);
      }
      this.knowsPoints = work.record.worth && work.record.edition === lesson.edition;
      await this.trying(() => lab.lesson.files.update(this));
      await this.askForPoints();
    }

    get mayPrefetch() { return !this.isLooking && lab.mayPrefetch(); }

    wake() {
      if (!this.isLooking) return;
      this.isLooking = false;
      if (this.mayPrefetch && !this.engine.started) this.engine.start();
      this.askForPoints();
    }

    async askForPoints() {
      const { lesson, work } = this;
      const offered = !this.knowsPoints && !work.linked && this.mayPrefetch && await this.engine.grader.offered().catch(() => null); // Run reports a failure
      if (offered) work.change((record) => marks.rememberPoints(lesson, record, offered));
    }

    // -- what is known ---------------------------------------------------------------------------------------------------

    // What is graded and handed in: a project may build on the student's files of other lessons.
    get files() { return lab.passes.filesOf(this.work.record, this.work.linked ? [] : this.lesson.uses); }

    // An extra stage may stay open, but not once it has found a violation of safety.
    get required() {
      const { marks: stored, worth } = this.work.record;
      return this.lesson.exercises.filter(({ name, extra }) => (!extra || stored[name]?.unsafe) && worth?.[name]?.[0] !== 0);
    }

    nameOf(exercise) {
      const values = { number: this.lesson.exercises.indexOf(exercise) + 1, name: exercise.name };
      return this.lesson.project ? lab.tr("Stage {number}: {name}", values) : lab.tr("Exercise {number}: {name}", values);
    }

    stamp(name, files) { return marks.stamp(this.lesson, name, files); }

    markOf({ name }, files = this.files) { return marks.markOf(this.work.record, name, files); }

    // -- what is shown ---------------------------------------------------------------------------------------------------

    show() {
      const { work, files } = this, words = { passed: lab.tr("Passed"), changed: lab.tr("Passed, but changed since"), failed: lab.tr("Not yet"), open: "" };
      if (!(this.file in work.files)) this.editor.open(work.files[this.file = MAIN]);
      this.editor.value = work.files[this.file];
      fill(this.fileTabs, Object.keys(work.files).map((name) => button("work-tab", name, () => this.openFile(name), { "aria-pressed": String(name === this.file) })));
      this.lesson.exercises.forEach((exercise, at) => {
        const mark = this.steps[at].dataset.mark = this.markOf(exercise, files), title = `${at + 1}. ${exercise.question}${words[mark] && ` (${words[mark]})`}`;
        const textContent = { passed: "✓", changed: "?" }[mark] ?? at + 1;
        Object.assign(this.steps[at], { textContent, title, ariaLabel: title, ariaCurrent: exercise === this.exercise ? "step" : null });
      });
      const isWhole = work.record.points && this.lesson.units.length;
      fill(this.points, isWhole && lab.tr("Whole lesson: "), lab.passes.pointsIn(work.record, files), make("small", this.needsInstalling(this.lesson.exercises)));
      this.verdict.box.toggleAttribute("data-old", !same(this.verdict.files, files));
      this.task?.show();
      this.showButtons();
      this.showSaving();
    }

    showButtons() {
      const number = this.lesson.exercises.indexOf(this.exercise) + 1;
      const run = !number ? lab.tr("Run") : this.lesson.project ? lab.tr("Run stage {number}", { number }) : lab.tr("Run exercise {number}", { number });
      this.runButton.textContent = this.running ? lab.tr("Stop") : run;
      this.allButton.ariaDisabled = String(this.running);
    }

    needsInstalling(exercises) {
      const count = exercises.reduce((sum, { name }) => sum + (this.work.record.worth?.[name]?.[1] ?? 0), 0);
      return count === 1 ? lab.tr("One more point is for a test on real servers.") : count ? lab.tr("{count} more points are for tests on real servers.", { count }) : "";
    }

    showSaving() {
      const state = this.work.linked ? "linked" : this.work.trouble;
      if (state === this.saving) return; // a screen reader would repeat the warning at each key
      const warning = {
        full: lab.tr("Your work is not saved, because this browser's storage is full. Download it before you leave."),
        forbidden: lab.tr("Your work is not saved, because this browser does not let the site store anything. Download it before you leave."),
        newer: lab.tr("A newer version of the site has stored work on this lesson, so nothing is saved here. Reload the page."),
        linked: lab.tr("This code came from a link. Nothing is saved here, and your own work is not affected."),
      }[this.saving = state];
      fill(this.saved, state ? make("strong.work-bad", lab.tr("Not saved")) : lab.tr("Saved in this browser only"));
      fill(this.warning, state && [make("span", warning), this.work.linked ? make("a.work-plain", { href: "#do" }, lab.tr("Go to my own work"))
        : button("work-plain", lab.tr("Download"), () => lab.lesson.files.offerDownload(this))]);
    }

    showTab(shown) {
      const leaves = Object.entries(this.panels).some(([name, panel]) => name !== shown && panel.contains(document.activeElement));
      for (const [name, tab] of Object.entries(this.tabs)) {
        Object.assign(tab, { ariaSelected: String(name === shown), tabIndex: name === shown ? 0 : -1 });
        this.panels[name].hidden = name !== shown;
      }
      if (leaves) this.panels[shown].focus();
    }

    showHandout(anchor) {
      const { handout } = this.panels, places = [...handout.querySelectorAll("[id]")];
      const place = places.find(({ id }) => [id, encodeURIComponent(id), `handout-${id}`].includes(anchor));
      this.showTab("handout");
      handout.scrollTop = 0;
      (place ?? handout).scrollIntoView();
    }

    showOnBoard(label, ...parts) {
      Object.assign(this.tabs.board, { hidden: false, textContent: label });
      this.showTab("board");
      fill(this.panels.board, ...parts);
    }

    // `run` is the promise of a run, or null for no board. A board that comes late does not replace a newer one.
    async showBoard(run, label, note) {
      const { board } = this.panels, holder = make("div", make("p", lab.tr("Drawing the run …")));
      Object.assign(this.tabs.board, { hidden: !run, textContent: label ?? "" });
      if (run || !board.hidden) this.showTab(run ? "board" : "task");
      fill(board, run && holder);
      try {
        const drawn = await run;
        if (!holder.isConnected) return;
        await lab.lesson.showRun(holder, drawn);
        board.append(drawn.failure ? make("p.work-bad", drawn.failure) : make("p.work-aside", note));
      } catch (error) { fill(holder, make("p", lab.tr("This run cannot be drawn: {reason}", { reason: error.message }))); }
    }

    tell(sentence, offer) { fill(this.notice, make("span", sentence), offer, button("work-quiet", lab.tr("Close"), () => { fill(this.notice); this.title.focus(); })); }

    versionsButton() { return button("work-plain", lab.tr("Earlier versions"), () => lab.lesson.versions(this)); }

    async trying(act) {
      try { await act(); } catch (error) { this.tell(error.message); }
    }

    // -- what the student does -------------------------------------------------------------------------------------------

    openFile(name) {
      if (name !== this.file) this.editor.open(this.work.files[this.file = name]);
      this.show();
    }

    // All exercises share one file, so a student may simply type on in the next class. Run must then grade that one.
    edit(text) {
      const before = this.work.files, after = { ...before, [this.file]: text };
      const changed = this.lesson.exercises.filter(({ name }) => lab.classIn(after[MAIN], name) && this.stamp(name, before) !== this.stamp(name, after));
      this.work.edit(this.file, text);
      if (!this.lesson.project && changed.length && !changed.includes(this.exercise)) this.select(changed[0]);
      this.noteWork();
    }

    noteWork() { if (!this.work.linked) lab.course.noteWork({ lesson: this.lesson.name, exercise: this.exercise?.name }); }

    // The cursor stays where it is.
    select(exercise) {
      this.exercise = exercise;
      this.back.href = this.lesson.steps[exercise.name] || this.lesson.chapter || "#";
      if (this.way) this.way.querySelector("a").href = this.back.href;
      this.task = new lab.lesson.Task(this);
      this.work.change((record) => { record.at = exercise.name; });
      this.verdict.clear();
      if (!this.lesson.project) this.editor.markClass(exercise.name);
    }

    choose(exercise) {
      this.select(exercise);
      this.showTab("task");
      if (!this.lesson.project) this.editor.showClass(exercise.name);
    }

    play(target) { return this.showBoard(this.engine.board("play", { target }, this.panels.board), lab.tr("Board"), lab.tr("Press Next to go through the run.")); }

    // A stage with parts opens with the failure of the code so far, so it is graded at once, up to that failure.
    goOn(exercise) {
      this.choose(exercise);
      this.panels.task.focus();
      if (exercise.parts.length && !this.work.record.marks[exercise.name]) this.run(false, true);
    }

    async run(all = false, opensStage = false) {
      if (this.running) return;
      const { files } = this, graded = all ? this.lesson.exercises : [this.exercise];
      this.running = true;
      this.noteWork();
      this.showButtons();
      this.verdict.clear();
      this.task.showFailure(null);
      lab.lesson.stopSearch(this.engine.grader);
      try {
        const report = await this.engine.grade(files, all ? "" : this.exercise.name, opensStage);
        const reachedBefore = this.task.reached, [failure] = report.failures;
        this.work.change((record) => marks.remember(this.lesson, record, report, files));
        if (opensStage || this.task.partOpenedSince(reachedBefore)) this.task.showFailure(failure);
        // A grading that has stopped at its first failure has no points to show.
        if (!opensStage || !failure) this.verdict.show(report, files, graded, reachedBefore);
      } catch (error) {
        this.verdict.none(error);
      }
      this.running = false;
      this.show();
    }
  }

  lab.lesson.Workbench = Workbench;
})(window.ConsensusLab);
