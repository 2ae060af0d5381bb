// A simulation of the learner's program that the learner disturbs, as in "Run my lock". The descriptor's `simulation`
// names a function in Python, which gets all the actions so far, and answers with what follows from the last one.
(function (lab) {
  "use strict";

  const { make, button, fill, withCode } = lab.lesson;
  const { Bar, wantsMotion, bringIntoView, reasonOf } = lab.step;
  const PAUSE = 1400; // milliseconds between two moments

  /**
   * @typedef {{name: string, state: string, tone: "" | "leading" | "stopped"}} Box
   * @typedef {{time: string, sentence: string, rows: {title: string, boxes: Box[]}[]}} Moment
   * @typedef {object} Outcome
   * @property {Moment[]} moments
   * @property {string} result what the run has come to, with the names of rules between backticks
   * @property {boolean} isHarmful
   * @property {string[]} credits whose rules run, and other remarks
   * @property {{step: string, label: string} | null} repair the step whose rule is the likeliest cause of a harm
   * @property {{action: string, label: string} | null} next
   */

  class Trial {
    picture = make("div.trial-picture");
    log = make("div.trial-log", { role: "log" });
    bar = new Bar();
    box = make("div.trial", { tabindex: -1 }, this.picture, this.log, this.bar.box);
    /** @type {object | null} The request whose answer may still be shown. */
    #request = null;
    /** Whether the learner has no further action to take. */
    isOver = false;

    /**
     * @param {any} desk @param {string} simulation such as "MODULE:function"
     * @param {{onAction: () => void, onChange: () => void}} listeners `onChange` hears when `isOver` changes
     */
    constructor(desk, simulation, { onAction, onChange }) {
      this.desk = desk;
      this.simulation = simulation;
      this.onAction = onAction;
      this.onChange = onChange;
      desk.onChange(() => { if (desk.text !== this.text) this.#offer(); });
      this.#offer();
    }

    /** @param {boolean} isOver */
    #setOver(isOver) {
      if (isOver === this.isOver) return;
      this.isOver = isOver;
      this.onChange();
    }

    #offer(sentence = lab.tr("Several clients run your code on three simulated servers, and you cause the faults.")) {
      this.text = this.desk.text;
      this.#request = null;
      this.#setOver(false);
      fill(this.picture);
      fill(this.log);
      this.bar.show("plain", [make("p", withCode(sentence))], [button("trial-next.step-primary", lab.tr("Play the simulation"), () => this.#play([]))]);
    }

    /** @param {string[]} actions */
    async #play(actions) {
      const { engine, files, hasPython } = this.desk;
      const verdicts = Object.fromEntries(this.desk.lesson.exercises.map((/** @type {any} */ { name }) => [name, this.desk.stateOf(name)]));
      const marks = Object.entries(this.desk.work.record.marks).filter(([name]) => verdicts[name] === "passed");
      const shortcomings = Object.fromEntries(marks.map(([name, mark]) => [name, lab.step.report.shortcomingsIn(mark)]));
      const request = { files, actions, verdicts, shortcomings };
      this.#request = request;
      const progress = make("p.step-loading", lab.tr("The simulator is computing what happens next …"));
      const stopShowing = hasPython ? null : lab.showLoading(progress);
      const stop = () => {
        engine.grader.stop();
        this.#offer();
      };
      this.bar.show("busy", [progress], [button("trial-next.step-plain", lab.tr("Stop"), stop)]);
      try {
        /** @type {Outcome} */
        const outcome = await engine.grader.call(this.simulation, request).finally(stopShowing);
        this.desk.warmUp();
        fill(progress);
        await this.#showMoments(outcome.moments, request);
        if (request === this.#request) this.#showOutcome(outcome, actions);
      } catch (error) {
        if (request === this.#request) this.#offer(reasonOf(error));
      }
    }

    /** @param {Moment[]} moments @param {object} request */
    async #showMoments(moments, request) {
      const drawn = (/** @type {Box} */ { name, state, tone }) => make("span.trial-box", { "data-tone": tone }, make("strong", name), state);
      for (const [index, { time, sentence, rows }] of moments.entries()) {
        if (index > 0 && wantsMotion()) await new Promise((resolve) => setTimeout(resolve, PAUSE));
        if (request !== this.#request) return;
        fill(this.picture, rows.map(({ title, boxes }) => make("div.trial-row", make("span.step-aside", title), boxes.map(drawn))));
        if (index === 0) fill(this.log);
        this.log.append(make("p", make("span", time), make("span", sentence)));
        if (index === 0) bringIntoView(this.box, "start");
      }
    }

    /** @param {Outcome} outcome @param {string[]} actions */
    #showOutcome({ result, isHarmful, credits, next, repair }, actions) {
      const onward = next
        ? button("trial-next.step-primary", next.label, () => this.#play([...actions, next.action]))
        : button("trial-next.step-plain", lab.tr("Start again"), () => this.#play([]));
      const remarks = credits.length > 0 && make("p.step-aside", withCode(credits.join(" ")));
      const toRule = repair && lab.step.linkToRule("a.step-link.trial-repair", repair.step, repair.label);
      this.bar.show(isHarmful ? "bad" : "plain", [make("p.step-heading", withCode(result)), remarks], [toRule, onward]);
      this.#setOver(!next);
      if (actions.length > 0) this.onAction();
    }
  }

  lab.step.Trial = Trial;
})(window.ConsensusLab);
