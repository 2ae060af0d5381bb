// What all steps of a lesson share on a page: the stored work, the grader, and the reader's progress.
// The record is that of the lesson's page (storage.js). Steps add one entry to it, `steps`.
(function (lab) {
  "use strict";

  const { marks, workOn, graderOf } = lab.lesson;
  const { methods } = lab.step;
  const MAIN = "exercise.py";
  const BROKEN_CLASSES = "consensus_lab.site.browser.grading.step_replay:broken_classes";
  const WITH_IMPORTS = "consensus_lab.site.browser.grading.step_replay:with_imports";
  /** @type {Map<string, {text: string, names: string[]}>} For each lesson, the classes that Python cannot load from this text. */
  const syntaxChecks = new Map();

  /**
   * @typedef {object} Progress
   * @property {string} [part] the part that the reader has opened last
   * @property {string[]} [moves] the moves whose verdicts the reader has seen
   * @property {boolean} [uncovered] whether the turn, or the story's own question, was answered or skipped
   * @property {number} [commands] how many of a shell's suggested commands the reader has run
   * @property {boolean} [read] whether the reader has pressed "Show the solution"
   */

  class Desk {
    #hasBegun = false;
    /** @type {any} The file as a step has last written it, cut around that step's method. */
    #lastWritten = null;
    /** A sentence on something that has happened to the stored work. */
    notice = "";
    hasPython = false;

    /** @param {any} lesson */
    constructor(lesson) {
      this.lesson = lesson;
      this.work = workOn(lesson);
      this.engine = { grader: graderOf(lesson), foreign: false };
      this.work.addEventListener("conflict", () => this.tell(conflictNotice()));
      this.work.addEventListener("damaged", () => this.tell(lab.tr("The stored work on this lesson is damaged. What is left of it is kept.")));
      this.onChange(() => dispatchEvent(new Event("lesson-changed")));
      addEventListener("beforeunload", (event) => { if (this.work.unsaved) event.preventDefault(); });
      // Someone who only reads leaves no record.
      const beginIfStored = () => { if (lab.storage.read(lesson.name).record) this.begin(); };
      for (const type of ["storage", "pageshow"]) addEventListener(type, beginIfStored);
      beginIfStored();
    }

    begin() {
      if (this.#hasBegun) return;
      this.#hasBegun = true;
      this.work.begin();
    }

    /** @returns {Record<string, string>} */
    get files() { return this.work.files; }

    get text() { return this.files[MAIN]; }

    get isPhone() { return lab.isPhone(); }

    /** @param {string} sentence */
    tell(sentence) { this.notice = sentence; }

    /** @param {() => void} listener */
    onChange(listener) { this.work.addEventListener("changed", listener); }

    /** @param {(record: any) => void} how */
    change(how) {
      this.begin();
      this.work.change(how);
    }

    // -- Python ----------------------------------------------------------------------------------------------------------

    /** Downloads Python while the reader goes on, unless that may cost money. */
    prefetchPython() {
      if (lab.mayPrefetch() && document.querySelector("lesson-step .step-exercise")) this.warmUp();
    }

    /** A failure is reported when the reader runs a rule. */
    async warmUp() {
      try {
        await this.engine.grader.warmUp();
      } catch {
        return;
      }
      this.hasPython = true;
      this.#serveFigures();
    }

    /** A playground keeps its own Python, because it may run a rule from a stranger's link. */
    #serveFigures() {
      if (!(lab.python instanceof lab.Python) || document.querySelector("figure#board")) return;
      lab.python.retire();
      lab.python = this.engine.grader.forFigures();
    }

    /**
     * Lets Python find the classes of a file that it cannot load. Promises whether there is a new answer.
     * @param {string} lesson the name of this lesson or another one @param {string} text
     */
    async checkSyntax(lesson = this.lesson.name, text = this.text) {
      if (syntaxChecks.get(lesson)?.text === text || !(this.hasPython || lab.mayPrefetch())) return false;
      await this.warmUp();
      const names = this.hasPython && await this.engine.grader.call(BROKEN_CLASSES, { text }).catch(() => null);
      if (names) syntaxChecks.set(lesson, { text, names });
      return Boolean(names);
    }

    /** The classes that Python cannot load, or null if it has not seen this text. @param {string} lesson @param {string} text */
    brokenClasses(lesson = this.lesson.name, text = this.text) {
      const check = syntaxChecks.get(lesson);
      return check?.text === text ? check.names : null;
    }

    // -- progress --------------------------------------------------------------------------------------------------------

    /** @param {string} step @returns {Progress} */
    progressOf(step) { return this.work.record.steps?.[step] ?? {}; }

    /** @param {string} step @param {Progress} news */
    note(step, news) {
      this.change((record) => { record.steps = { ...record.steps, [step]: { ...record.steps?.[step], ...news } }; });
    }

    /**
     * How far an exercise is. "untested" means that its present code has no verdict.
     * @param {string} exercise
     * @returns {"unwritten" | "untested" | "failed" | "passed"}
     */
    stateOf(exercise) {
      if (this.#isUnwritten(this.text, exercise)) return "unwritten";
      return marks.verdictOf(this.lesson, this.work.record, exercise);
    }

    /** Whether a board runs any rule of this exercise. A comment is work too, but it doesn't run. @param {string} exercise */
    hasWrittenRule(exercise) {
      const { exercises, shipped, starts, released_starts: releasedStarts } = this.lesson;
      const given = [methods.methodIn(shipped, exercise) ?? "", starts[exercise] ?? "", ...(releasedStarts[exercise] ?? [])];
      /** @type {string[]} */
      const rules = exercises.find((/** @type {any} */ { name }) => name === exercise).rules;
      return rules.some((rule) => methods.isWritten(this.methodOf(exercise) ?? "", rule, given));
    }

    /** @param {string} file @param {string} exercise */
    #isUnwritten(file, exercise) {
      return methods.isUnwritten(file, this.lesson.shipped, exercise, this.lesson.released_blanks[exercise]);
    }

    // -- the file --------------------------------------------------------------------------------------------------------

    /**
     * Makes sure that the stored file has an exercise. Work of an earlier release may lack it, and only Python can add it.
     * @param {string} exercise
     */
    async provide(exercise) {
      this.begin();
      await lab.lesson.files.update(this);
      if (this.methodOf(exercise) !== null) return;
      await lab.lesson.files.rewrite(this, "update", (/** @type {string} */ text) => this.engine.grader.reset(text, exercise));
    }

    /** A file of an earlier release may lack an import that the step's code needs. @param {string} exercise */
    async addImports(exercise) {
      const [header] = this.lesson.shipped.split("\nclass ");
      if (this.text.startsWith(header)) return;
      const ask = (/** @type {string} */ text) => this.engine.grader.call(WITH_IMPORTS, { files: { [MAIN]: text }, exercise });
      await lab.lesson.files.rewrite(this, "update", ask);
    }

    /**
     * The file, cut around an exercise's method. While the reader types in one step, the cut stays where it is. Otherwise a
     * quote that is still open could reach into another class, which the next key would then overwrite.
     * @param {string} exercise
     */
    bodyOf(exercise) {
      const last = this.#lastWritten;
      return last?.exercise === exercise && last.file === this.text ? last : methods.bodyOf(this.text, exercise);
    }

    /** Null if the class is missing. @param {string} exercise @returns {string | null} */
    methodOf(exercise) { return this.bodyOf(exercise)?.method ?? null; }

    /**
     * Puts a method into the newest stored file, so what another tab has written in other exercises stays.
     * @param {string} exercise @param {string} method
     * @param {string | null} seen the method that the file had when this editor last looked
     * @param {string} [why] if given, the present file is kept among the earlier versions for this reason
     */
    write(exercise, method, seen, why) {
      this.change((record) => {
        const stored = record.files[MAIN];
        if (this.methodOf(exercise) !== seen) {
          lab.lesson.keep(record, { files: record.files, why: "conflict" });
          this.tell(conflictNotice());
        } else if (why && !this.#isUnwritten(stored, exercise)) {
          lab.lesson.keep(record, { files: record.files, why });
        }
        // If another tab has just deleted the class, it comes back, so that nothing that is typed here gets lost.
        const body = this.bodyOf(exercise) ?? methods.bodyOf(`${stored.trimEnd()}\n\n\n${this.#shippedClass(exercise)}`, exercise);
        this.#lastWritten = body.holding(method);
        const text = this.#lastWritten.file;
        if (text !== stored) record.files = { ...record.files, [MAIN]: text };
        record.at = exercise;
      });
    }

    /**
     * The earlier versions in which this exercise was different, the newest first. Each has the method as its `text`.
     * @param {string} exercise
     */
    earlierMethods(exercise) {
      const seen = new Set([this.methodOf(exercise)]);
      const versions = [];
      for (const version of this.work.record.earlier) {
        const text = methods.methodIn(version.files[MAIN], exercise);
        if (seen.has(text) || this.#isUnwritten(version.files[MAIN], exercise)) continue;
        seen.add(text);
        // The file may have been kept because another exercise passed, which says nothing about this one.
        const isOfAnother = version.why === "passed" && version.exercise !== exercise;
        versions.push({ ...version, text, why: isOfAnother ? "draft" : version.why });
      }
      return versions;
    }

    /** @param {string} exercise */
    #shippedClass(exercise) {
      const { from, to } = lab.classIn(this.lesson.shipped, exercise);
      return `${this.lesson.shipped.slice(from, to)}\n`;
    }

    /** The address of the lesson's page, on which the whole file is open. @param {string} exercise */
    addressOf(exercise) { return lab.lesson.addressOf(this.lesson, exercise); }
  }

  function conflictNotice() {
    return lab.tr("This rule was changed in two tabs at once. The other version is under Earlier versions.");
  }

  /** @type {Map<string, Desk>} */
  const desks = new Map();
  lab.step.desks = desks;

  /** @param {any} lesson */
  lab.step.deskFor = (lesson) => {
    if (!desks.has(lesson.name)) desks.set(lesson.name, new Desk(lesson));
    return desks.get(lesson.name);
  };
})(window.ConsensusLab);
