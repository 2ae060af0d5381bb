// "What happens next?": a story's questions, each asked before the figure shows the answer. Until the reader has answered, or
// goes on, the steps ahead are hidden, and so is the title, which often tells how the story ends. Nobody is asked twice.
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
    }

    get all() { return this.player.story.data.questions || []; }

    // The question at a place of the view in sight, with the position after which it is asked.
    at(place) {
      if (!this.player.onBoard) return this.all.find(({ after }) => after === place);
      const { question, cursor } = this.player.deck.rounds[place];
      return question ? { ...question, after: cursor } : undefined;
    }

    // The position of the next question that is still open.
    next(position) {
      return Math.min(...this.all.map(({ after }) => after).filter((after) => after > position && !this.done.has(after)), Infinity);
    }

    // Whether the reader is asked now. `asked` is the question in sight, also when it has its answer.
    get open() { return Boolean(this.asked) && !this.done.has(this.asked.after); }

    // Called whenever the figure shows something. A reader who goes back before a question is asked again.
    show() {
      const { player } = this, here = player.cover ? undefined : this.at(player.place);
      if (here?.after !== this.asked?.after) {
        if (this.asked && player.position > this.asked.after) this.done.add(this.asked.after);
        this.asked = here && !this.done.has(here.after) ? here : undefined;
        this.box.hidden = !this.asked;
        if (this.asked) this.ask(this.asked);
      }
      const ahead = this.all.some(({ after }) => after >= player.position && !this.done.has(after));
      player.steps.stage.classList.toggle("tp-asked", ahead);
      if (!ahead && !player.cover) player.figure.classList.add("story-answered");
    }

    ask({ question, answers, right }) {
      const buttons = answers.map((answer, index) => lab.action("tp-answer", lab.tr(answer), () => this.answer(buttons, index, right)));
      this.box.replaceChildren(head(question), ...buttons);
    }

    // Something as large as a question, to keep its room.
    dummy({ question, answers }) {
      const made = lab.element("div", "tp-question-room");
      made.append(head(question), ...answers.map((answer) => lab.element("span", "tp-answer", lab.tr(answer))));
      return made;
    }

    answer(buttons, chosen, right) {
      this.done.add(this.asked.after);
      buttons.forEach((button, index) => {
        button.disabled = true;
        button.classList.toggle("tp-right", index === right);
        button.classList.toggle("tp-wrong", index === chosen && index !== right);
      });
      const verdict = lab.element("span", "tp-verdict", chosen === right ? lab.tr("Right.") : lab.tr("Not this time."));
      const on = lab.action("tp-go-on", lab.tr("Show it"), () => { this.player.act("step"); this.player.focusPicture(); });
      const outcome = lab.element("span", "tp-outcome");
      outcome.append(verdict, on);
      this.box.firstChild.append(outcome);
      on.focus({ preventScroll: true });
      this.player.show();
    }
  }

  function head(question) {
    const made = lab.element("div", "tp-asking");
    made.append(lab.element("strong", "", lab.tr(question)));
    return made;
  }

  lab.Question = Question;
})(window.ConsensusLab = window.ConsensusLab || {});
