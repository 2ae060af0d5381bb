// The one measure of the reader's progress. A page is done if the reader has ticked it, or has done its steps or
// exercises. The menu, the map, the path and the home page's "Continue" all show that measure.
(function (lab) {
  "use strict";

  /**
   * The build writes these into each page (`course_outline` in consensus_lab/site/home.py).
   * @typedef {{ step?: string, exercise?: string }} Task
   * @typedef {object} Unit a stop of the path, or a side trip with a lesson
   * @property {string} address
   * @property {string} title
   * @property {"stop" | "optional" | "side trip"} kind
   * @property {string} lesson
   * @property {string} lessonPage
   * @property {Task[]} tasks its main steps, or else the exercises of its lesson
   * @property {string[]} graded the exercises that the lesson requires
   */

  /** @type {Unit[]} */
  const units = JSON.parse(document.querySelector("[data-outline]")?.getAttribute("data-outline") ?? "[]");
  const path = units.filter((unit) => unit.kind !== "side trip");

  /** A tick is stored under the page's name, or under the anchor of a stop within a page. @param {string} address */
  function nameOf(address) {
    const [file, anchor] = address.slice(address.lastIndexOf("/") + 1).split("#");
    return file && anchor ? anchor : file.replace(/\.html.*$/, "");
  }

  class Progress {
    /** @type {Set<string>} */
    #ticks = lab.course.done();
    #records = lab.storage.all();

    /** @param {Unit} unit @param {string} exercise */
    #hasPassed(unit, exercise) {
      return Boolean(this.#records[unit.lesson]?.marks[exercise]?.passed);
    }

    /** @param {Unit} unit @param {Task} task */
    #hasTried(unit, { step = "", exercise = "" }) {
      const record = this.#records[unit.lesson];
      return Boolean(record?.steps?.[step] || record?.marks[exercise]);
    }

    /** The index of the first open task, or -1. @param {Unit} unit */
    #openTask(unit) {
      return unit.tasks.findIndex((task, index) => {
        if (task.exercise) return !this.#hasPassed(unit, task.exercise);
        // Merely watching a step leaves no record, so it counts once the reader has reached the last exercise or gone on.
        const rest = unit.tasks.slice(index);
        return rest.some((later) => later.exercise) && !rest.some((later) => this.#hasTried(unit, later));
      });
    }

    /** @param {Unit} unit */
    #hasBegun(unit) {
      return this.#ticks.has(nameOf(unit.address)) || unit.tasks.some((task) => this.#hasTried(unit, task));
    }

    /** @param {Unit} unit */
    isDone(unit) {
      if (this.#ticks.has(nameOf(unit.address))) return true;
      if (unit === path[0]) return path.some((stop) => this.#hasBegun(stop)); // Nobody is sent back to the tour.
      return this.#hasBegun(unit) && this.#openTask(unit) < 0;
    }

    /** The names of all pages and stops that are done. */
    get doneNames() {
      const names = new Set(this.#ticks);
      for (const unit of units) {
        if (this.isDone(unit)) names.add(nameOf(unit.address));
        if (unit.lesson && unit.graded.every((exercise) => this.#hasPassed(unit, exercise))) names.add(nameOf(unit.lessonPage));
      }
      return names;
    }

    /** The unit to continue with: the furthest that is begun, or else the next. A newcomer has none. */
    get current() {
      const begun = units.filter((unit) => this.#hasBegun(unit));
      const furthest = begun.at(-1);
      if (!furthest || !this.isDone(furthest)) return furthest;
      const open = path.slice(1).filter((stop) => !this.isDone(stop));
      const ahead = open.find((stop) => units.indexOf(stop) > units.indexOf(furthest));
      return ahead ?? open.find((stop) => stop.kind === "stop");
    }

    /** The words and the address of the link that continues a unit. @param {Unit} unit */
    linkTo(unit) {
      const { title, address } = unit;
      const index = this.#openTask(unit);
      const number = index + 1;
      const step = unit.tasks[index]?.step;
      const hasBegun = this.#hasBegun(unit);
      if (step) {
        // Someone who is new to a chapter needs its introduction.
        const href = hasBegun ? `${address}#step-${step}` : address;
        return { textContent: lab.tr("Continue: {title}, step {number}", { title, number }), href };
      }
      if (!hasBegun) return { textContent: lab.tr("Continue: {title}", { title }), href: address };
      const href = `${unit.lessonPage}#do&exercise=${number}`;
      return { textContent: lab.tr("Continue: {title}, exercise {number}", { title, number }), href };
    }
  }

  function show() {
    const progress = new Progress();
    const { current, doneNames } = progress;
    for (const link of document.querySelectorAll(".md-nav__link[href], .md-typeset .course-path a")) {
      const address = link.getAttribute("href") ?? "";
      link.classList.toggle("course-ticked", doneNames.has(nameOf(address)));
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
