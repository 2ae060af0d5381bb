// The workbench's side of the grader (grader.js): it starts Python, and shows how far loading and grading are.
(function (lab) {
  "use strict";

  const { make, fill } = lab.lesson;

  class Engine {
    constructor(bench) {
      Object.assign(this, { bench, grader: lab.lesson.graderOf(bench.lesson), foreign: Boolean(bench.work.linked) });
      addEventListener("python-progress", ({ detail: { loaded, total } }) => {
        if (this.started) return;
        if (loaded < total) this.say(lab.tr("Loading Python: {percent}%", { percent: Math.floor(100 * loaded / total) }), loaded / total);
        else this.say(lab.tr("Starting Python …"), 1);
      });
      addEventListener("python-arriving", ({ detail: { sentence } }) => { if (!this.started) fill(bench.state, sentence); });
      if (bench.mayPrefetch) this.start();
      else addEventListener("python-progress", () => this.start(), { once: true }); // when something has asked for it
    }

    start() {
      const { bench } = this;
      this.say(lab.tr("Starting Python …"));
      this.grader.start().then(() => { this.started = true; }, (error) => error.name === "AbortError" || bench.tell(error.message))
        .then(() => bench.running || this.say(null));
    }

    // A bar without a value would move all the time, and take the processor from Python on a slow laptop.
    say(words, value = 0) { fill(this.bench.state, words && [make("progress", { value, "aria-label": words }), words]); }

    async grade(files, only, briefly = false) {
      const tell = ({ done, total }) => this.say(lab.tr("Test {number} of {count}", { number: Math.min(done + 1, total), count: total }), done / total);
      if (this.started) this.say(lab.tr("Grading …"));
      try { return await this.grader.grade(files, { only, briefly, tell, foreign: this.foreign }); } finally { this.say(null); }
    }

    board(name, question, holder) {
      return lab.lesson.drawCall(holder, this.grader, `consensus_lab.site.browser.lesson_boards:${name}`, { files: this.bench.files, foreign: this.foreign, ...question });
    }
  }

  lab.lesson.Engine = Engine;
})(window.ConsensusLab);
