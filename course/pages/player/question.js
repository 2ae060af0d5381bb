// "What happens next?": a story's questions, each asked before the figure shows the answer. Until the reader has answered, or
// goes on, the steps ahead are hidden. Nobody is asked twice.
(function (lab) {
  "use strict";

  class Question {
    constructor(player) {
      this.player = player;
      this.done = new Set(); // the positions of questions that were answered or passed
      this.box = lab.element("div", "tp-question");
      this.box.setAttribute("role", "group");
      this.box.setAttribute("aria-label", lab.tr("What happens next?"));
      this.box.hidden = true;
      player.stage.append(this.box);
    }

    get all() { return this.player.story.data.questions || []; }

    // The position of the next question that is still open.
    next(position) {
      return Math.min(...this.all.map(({ after }) => after).filter((after) => after > position && !this.done.has(after)), Infinity);
    }

    // Whether the reader is asked now. `told` is the position of the question in sight, also when it has its answer.
    get open() { return this.told !== undefined && !this.done.has(this.told); }

    // Called whenever the figure shows a position.
    show(position) {
      if (position !== this.told) {
        if (this.told !== undefined) this.done.add(this.told);
        const asked = this.done.has(position) ? undefined : this.all.find(({ after }) => after === position);
        this.told = asked && position;
        this.box.hidden = !asked;
        if (asked) this.ask(asked);
      }
      this.player.stage.classList.toggle("tp-asked", this.open);
    }

    ask({ question, answers, right }) {
      const buttons = answers.map((answer, index) => lab.action("tp-answer", lab.tr(answer), () => this.answer(buttons, index, right)));
      this.box.replaceChildren(lab.element("strong", "", lab.tr(question)), ...buttons);
    }

    answer(buttons, chosen, right) {
      this.done.add(this.told);
      buttons.forEach((button, index) => {
        button.disabled = true;
        button.classList.toggle("tp-right", index === right);
        button.classList.toggle("tp-wrong", index === chosen && index !== right);
      });
      const verdict = lab.element("span", "tp-verdict", chosen === right ? lab.tr("Right.") : lab.tr("Not this time."));
      verdict.setAttribute("role", "status");
      const on = lab.action("tp-answer tp-go-on", lab.tr("Show it"), () => { this.player.act("step"); this.player.field.focus({ preventScroll: true }); });
      this.box.append(verdict, on);
      on.focus({ preventScroll: true });
      this.player.show();
    }
  }

  lab.Question = Question;
})(window.ConsensusLab = window.ConsensusLab || {});
