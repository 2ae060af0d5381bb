// The last part of a step whose exercise is a prediction or a game. As on the lesson's page, the reader answers by
// clicks, which Python writes into exercise.py (lesson/clicks.js). All else is as for a rule.
(function (lab) {
  "use strict";

  const { fill } = lab.lesson;
  const BOARDS = "consensus_lab.site.browser.lesson_boards";

  class ClickingPart extends lab.step.WritingPart {
    /** @type {any} */
    clicks = null;

    /** @param {any} card */
    constructor(card) {
      super(card);
      this.box.classList.add("step-clicking");
      const isGame = this.exercise.kind === "game";
      this.title = isGame ? lab.tr("Be the adversary") : lab.tr("Predict");
      this.labels = {
        unwritten: lab.tr("Answer by clicking"),
        open: lab.tr("Answer it here"),
        run: lab.tr("Check my answers"),
        show: lab.tr("Show the answers"),
        solution: lab.tr("The answers"),
        read: lab.tr("You have read the answers."),
      };
    }

    /** The board needs Python, so it waits until the reader asks for it. */
    get opensByItself() { return false; }

    get isOpen() { return Boolean(this.clicks); }

    async makeEditor() {
      const { desk, exercise } = this;
      desk.warmUp();
      await desk.provide(exercise.name);
      const board = (/** @type {string} */ name, /** @type {object} */ question, /** @type {HTMLElement} */ holder) =>
        lab.lesson.drawCall(holder, desk.engine.grader, `${BOARDS}:${name}`, { files: desk.files, ...question });
      this.clicks = new lab.lesson.Clicks({ exercise, work: desk.work, engine: { board }, run: () => this.run() });
      fill(this.desktop, this.clicks.box);
      this.update();
      await this.clicks.ready;
      const { top } = this.clicks.box.getBoundingClientRect();
      if (top > 0 && top < innerHeight) lab.step.bringIntoView(this.clicks.box); // unless the reader has gone on
    }

    update() {
      super.update();
      if (this.card.current === this) this.clicks?.follow();
    }
  }

  lab.step.ClickingPart = ClickingPart;
})(window.ConsensusLab);
