// A story's questions, each asked before the figure shows the answer. Until the reader has answered, or goes on, the steps
// ahead are hidden. Nobody is asked twice.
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

    // A chapter switches off most questions, so that they do not interrupt its text.
    get isOff() { return this.player.dataset.quiz === "off"; }

    get all() { return this.isOff ? [] : this.player.story.data.questions || []; }

    // The question at a place of the view in sight, with the position after which it is asked.
    at(place) {
      if (this.isOff) return undefined;
      if (!this.player.onBoard) return this.all.find(({ after }) => after === place);
      const { question, cursor } = this.player.deck.rounds[place];
      return question ? { ...question, after: cursor } : undefined;
    }

    // The round of the story's first question, unless the reader has answered it, passed it or seen its answer.
    get unansweredRound() {
      const round = this.isOff || this.seen ? -1 : this.player.deck.rounds.findIndex(({ question }) => question);
      return round < 0 || this.done.has(this.player.deck.rounds[round].cursor) ? undefined : round;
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
      this.seen ||= player.cover; // the still shows the answer
    }

    ask({ question, answers }) {
      this.buttons = answers.map((answer, index) => lab.action("tp-answer", lab.tr(answer), () => this.answer(index)));
      this.box.replaceChildren(head(question), row(this.buttons));
    }

    // Something as large as a question, to keep its room.
    dummy({ question, answers }) {
      const made = lab.element("div", "tp-question-room");
      made.append(head(question), row(answers.map((answer) => lab.element("span", "tp-answer", lab.tr(answer)))));
      return made;
    }

    mark(chosen) {
      const { right } = this.asked;
      this.buttons.forEach((button, index) => {
        button.disabled = true;
        button.classList.toggle("tp-right", index === right);
        button.classList.toggle("tp-wrong", index === chosen && index !== right);
      });
    }

    answer(chosen) {
      const { after, right } = this.asked;
      this.done.add(after);
      this.player.isResting = false; // the next round now shows the answer
      this.mark(chosen);
      const verdict = lab.element("span", "tp-verdict", chosen === right ? lab.tr("Right.") : lab.tr("Your answer is wrong."));
      const outcome = lab.element("span", "tp-outcome");
      outcome.append(verdict);
      this.box.firstChild.append(outcome);
      this.player.show();
      this.player.buttons.step.focus({ preventScroll: true });
    }
  }

  function head(question) {
    const made = lab.element("div", "tp-asking");
    made.append(lab.element("strong", "", lab.tr(question)));
    return made;
  }

  function row(answers) {
    const made = lab.element("div", "tp-answers");
    made.append(...answers);
    return made;
  }

  lab.Question = Question;
})(window.ConsensusLab = window.ConsensusLab || {});
