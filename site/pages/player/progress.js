// The one measure of the reader's progress. A page is done if the reader has ticked it, or has done its steps or
// exercises. The menu, the map, the path and the home page's "Continue" all show that measure.
(function (lab) {
  "use strict";

  /**
   * The build writes these into each page (`course_outline` in consensus_lab/site/home.py).
   * @typedef {[lesson: string, step: string, exercise: string]} Task
   * @typedef {object} Unit a stop of the path, or a side trip with a lesson
   * @property {string} address
   * @property {string} title
   * @property {"stop" | "entrance" | "optional" | "side trip"} kind
   * @property {string} [name] that of its unit of steps
   * @property {string} [lesson]
   * @property {Task[]} tasks its main steps, or else the exercises of its lesson
   * @property {string[]} [graded] the exercises that the lesson requires
   */

  /** @type {Unit[]} */
  const units = JSON.parse(document.querySelector("[data-outline]")?.getAttribute("data-outline") ?? "[]");
  const path = units.filter((unit) => unit.kind !== "side trip");

  /** A tick is stored under the page's name, or under the anchor of a stop within a page. @param {string} address */
  function nameOf(address) {
    const [file, anchor] = address.slice(address.lastIndexOf("/") + 1).split("#");
    return file && anchor ? anchor : file.replace(/\.html.*$/, "");
  }

  /** @param {string} lesson */
  const pageOf = (lesson) => `lesson-${lesson.slice(3).replaceAll("_", "-")}.html`;

  /** The later entrance that leads to a unit, if there is one. @param {Unit} unit */
  const entranceOf = (unit) => units.slice(0, units.indexOf(unit) + 1).findLast(({ kind }) => kind === "entrance");

  /** The unit in which the reader has last worked. Releases up to 0.7.0 have not stored that. */
  function lastUnit() {
    const last = lab.course.lastWork();
    if (last.unit) return units.find(({ name }) => name === last.unit);
    if (last.tick) return units.find(({ address }) => nameOf(address) === last.tick);
    const withExercise = units.find(({ tasks }) => tasks.some(([lesson, , exercise]) => lesson === last.lesson && exercise === last.exercise));
    return withExercise ?? units.find(({ lesson }) => lesson && lesson === last.lesson);
  }

  class Progress {
    /** @type {Set<string>} */
    #ticks = lab.course.done();
    #records = lab.storage.all();

    /** @param {string} lesson @param {string} exercise */
    #hasPassed(lesson, exercise) {
      return lab.passes.hasPassed(this.#records[lesson], exercise);
    }

    /** @param {Task} task */
    #hasTried([lesson, step, exercise]) {
      const record = this.#records[lesson];
      return Boolean(record?.steps?.[step] || record?.marks[exercise]);
    }

    /** The index of the first open task, or -1. @param {Unit} unit */
    #openTask(unit) {
      return unit.tasks.findIndex(([lesson, , exercise], index) => {
        if (exercise) return !this.#hasPassed(lesson, exercise);
        // Merely watching a step leaves no record, so it counts once the reader has reached the last exercise or gone on.
        const rest = unit.tasks.slice(index);
        return rest.some(([, , laterExercise]) => laterExercise) && !rest.some((later) => this.#hasTried(later));
      });
    }

    /** @param {Unit} unit */
    #hasBegun(unit) {
      return this.#ticks.has(nameOf(unit.address)) || unit.tasks.some((task) => this.#hasTried(task));
    }

    /** @param {Unit} unit */
    isDone(unit) {
      if (this.#ticks.has(nameOf(unit.address))) return true;
      if (unit === path[0]) return path.some((stop) => !entranceOf(stop) && this.#hasBegun(stop)); // They are past the tour.
      return this.#hasBegun(unit) && this.#openTask(unit) < 0;
    }

    /** The names of all pages and stops that are done. */
    get doneNames() {
      const names = new Set(this.#ticks);
      for (const unit of units) {
        if (this.isDone(unit)) names.add(nameOf(unit.address));
        const { lesson, graded } = unit;
        if (lesson && graded?.every((exercise) => this.#hasPassed(lesson, exercise))) names.add(nameOf(pageOf(lesson)));
      }
      return names;
    }

    /** Whether a later unit of this page is still open. @param {string} address */
    hasOpenPart(address) {
      const name = nameOf(address);
      return !this.#ticks.has(name) && units.some((unit) => unit.address.startsWith(`${name}.html#unit-`) && !this.isDone(unit));
    }

    /** The unit to continue with: the one in which the reader has last worked, or else the next. A newcomer has none. */
    get current() {
      const last = lastUnit() ?? units.findLast((unit) => this.#hasBegun(unit));
      if (!last || !this.isDone(last)) return last;
      const open = path.slice(1).filter((stop) => !this.isDone(stop));
      const ahead = open.find((stop) => units.indexOf(stop) > units.indexOf(last));
      // At the end of the path, the stops that were skipped in this subject come before those of another.
      const skipped = open.filter((stop) => stop.kind !== "optional");
      return ahead ?? skipped.find((stop) => entranceOf(stop) === entranceOf(last)) ?? skipped.at(0);
    }

    /** The words and the address of the link that continues a unit. @param {Unit} unit */
    linkTo(unit) {
      const { title, address } = unit;
      const index = Math.max(this.#openTask(unit), 0);
      const number = index + 1;
      const [lesson, step] = unit.tasks[index] ?? [];
      const hasBegun = this.#hasBegun(unit);
      if (step) {
        // Someone who is new to a chapter needs its introduction.
        const href = hasBegun ? `${address.split("#")[0]}#step-${step}` : address;
        return { textContent: lab.tr("Continue: {title}, step {number}", { title, number }), href };
      }
      if (!hasBegun) return { textContent: lab.tr("Continue: {title}", { title }), href: address };
      const href = `${pageOf(lesson)}#do&exercise=${number}`;
      return { textContent: lab.tr("Continue: {title}, exercise {number}", { title, number }), href };
    }
  }

  function show() {
    const progress = new Progress();
    const { current, doneNames } = progress;
    for (const link of document.querySelectorAll(".md-nav__link[href], .md-typeset .course-path a")) {
      const address = link.getAttribute("href") ?? "";
      // In the row of the path, a link stands for one unit. Elsewhere it stands for its whole page.
      const isPartlyDone = !link.matches(".course-path[data-path] a") && progress.hasOpenPart(address);
      link.classList.toggle("course-ticked", doneNames.has(nameOf(address)) && !isPartlyDone);
      link.classList.toggle("course-begun", doneNames.has(nameOf(address)) && isPartlyDone);
      link.classList.toggle("course-next", address === current?.address && link.matches(".course-path a"));
    }
    const button = document.querySelector(".home-continue");
    if (button) Object.assign(button, { hidden: !current }, current && progress.linkTo(current));
    const count = path.filter((stop) => progress.isDone(stop)).length;
    const words = count ? lab.tr("{count} of {total} done", { count, total: path.length }) : "";
    document.querySelector(".path-progress")?.replaceChildren(words);
  }

  for (const type of ["DOMContentLoaded", "pageshow", "storage", "course-ticked"]) addEventListener(type, show);
})(window.ConsensusLab);
