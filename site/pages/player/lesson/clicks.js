// Predictions and games, answered by clicks. Python writes each click into exercise.py (site/browser/lesson_boards.py),
// and the board follows the file, so an answer may as well be typed or undone in the editor.
(function (lab) {
  "use strict";

  const { make, button, fill, showRun } = lab.lesson, PAUSE = 700; // milliseconds after the last key

  class Clicks {
    constructor(bench) {
      Object.assign(this, { bench, exercise: bench.exercise, above: make("div"), board: make("div"), below: make("div"), said: make("p.work-said", { role: "status" }) });
      this.box = make("div.work-clicks", { tabindex: -1 }, this.above, this.board, this.said, this.below);
      this.said.append(lab.tr("The board appears when Python has started."));
      this.box.addEventListener("page-key", ({ detail }) => this.press(detail));
      this.box.addEventListener("keydown", ({ key, altKey, ctrlKey, metaKey }) => { if (!altKey && !ctrlKey && !metaKey) this.press(key); });
      this.ready = this.ask({});
    }

    // A digit chooses an answer of a prediction.
    press(key) {
      const choice = this.below.querySelectorAll(".work-choice")[Number(key) - 1];
      choice?.focus({ preventScroll: true });
      choice?.click();
    }

    get text() { return this.bench.work.files["exercise.py"]; }

    follow() {
      clearTimeout(this.clock);
      if (this.text !== this.shownFor) this.clock = setTimeout(() => this.box.isConnected && this.ask({ place: this.place }), PAUSE);
    }

    async ask(question) {
      if (this.box.hasAttribute("aria-busy")) return;
      const { bench, exercise, text } = this, clicked = "claim" in question || "lines" in question;
      if (clicked && text !== this.shownFor) return; // the buttons are those of an older text
      this.box.setAttribute("aria-busy", "true");
      this.shownFor = text;
      try {
        const answer = await bench.engine.board(exercise.kind, { exercise: exercise.name, ...question }, this.board);
        if (text !== this.text || !this.box.isConnected) return; // what was typed meanwhile must not be overwritten
        if (!answer) return this.refuse(lab.tr("Your clicks cannot be written into the file, because this method contains your own code or the file has a syntax error. Run grades the file as it is."));
        if (clicked) bench.work.edit("exercise.py", this.shownFor = answer.text);
        await this.show(answer);
        if (clicked) this.below.scrollIntoView({ block: "nearest" });
        if (clicked && answer.marks.every(Boolean)) bench.run();
      } catch (error) {
        this.refuse(error.message, button("work-plain", lab.tr("Try again"), () => this.ask({ place: this.place })));
      } finally {
        this.box.removeAttribute("aria-busy");
        this.follow();
      }
    }

    refuse(sentence, offer) {
      for (const part of [this.above, this.board]) fill(part);
      fill(this.said, sentence);
      fill(this.below, offer);
    }

    async show(answer) {
      const { place, marks, told } = answer, isGame = this.exercise.kind === "game";
      const title = (at) => (isGame ? lab.tr("Game {number}", { number: at + 1 }) : lab.tr("Story {number}", { number: at + 1 }));
      const chip = (mark, at) => button("work-chip", title(at) + (mark === null ? "" : mark ? " ✓" : " ✗"), () => this.ask({ place: at }), { "aria-pressed": String(at === place) });
      const later = marks.findIndex((mark, at) => !mark && at > place), next = later < 0 ? marks.findIndex((mark) => !mark) : later;
      const onward = marks[place] && next >= 0 && button("work-onward.work-primary", `${title(next)} ›`, () => this.ask({ place: next }));
      this.place = place;
      fill(this.above, make("div.work-row", marks.map(chip)), make("p", told));
      this.board.style.minHeight = `${this.board.offsetHeight}px`; // else the panel scrolls while the board is away
      (await showRun(this.board, answer.run)).goRound(answer.round);
      this.board.style.minHeight = "";
      if (isGame) this.game(answer, onward); else this.prediction(answer, onward);
    }

    prediction({ place, marks, question, choices, chosen, advice }, onward) {
      const choice = ([claim, words], at) => button("work-choice.work-plain", words, () => this.ask({ place, claim }), { "aria-pressed": String(claim === chosen), "aria-keyshortcuts": at + 1 });
      this.box.dataset.pageKeys = choices.map((_, at) => at + 1).join(" ");
      delete this.board.querySelector("trace-player").dataset.pageKeys; // only one element in view gets the keys
      const judged = marks[place] ? [make("strong.work-good", lab.tr("✓ Right.")), " ", lab.tr("The board now shows how it ends.")] : [make("strong.work-bad", lab.tr("✗ No.")), " ", advice];
      fill(this.said, question && make("strong", question, make("br")), chosen !== null && judged);
      fill(this.below, make("div.work-row", choices.map(choice), onward));
    }

    game({ place, marks, lines, stuck, offers }, onward) {
      const take = (taken) => this.ask({ place, lines: taken }), none = { "aria-disabled": String(!lines.length) };
      const offer = ({ line, about, words, fault }) => button(`work-move.work-plain${fault ? ".work-bad" : ""}`, [make("b", about), " ", words], () => take([...lines, line]), { title: line });
      if (marks[place]) fill(this.said, make("strong.work-good", lab.tr("✓ You have won this game.")));
      else if (stuck) fill(this.said, lab.tr("The step “{line}” is not possible at that point in your schedule.", { line: stuck }));
      else fill(this.said, make("strong", offers.length ? lab.tr("Choose step {number}:", { number: lines.length + 1 }) : lab.tr("Nothing more can happen, and you have not won.")));
      fill(this.below, !marks[place] && !stuck && make("div.work-moves", offers.map(offer)), make("div.work-row", onward,
        button("work-undo.work-quiet", lab.tr("Undo a step"), () => take(lines.slice(0, -1)), none), button("work-clear.work-quiet", lab.tr("Undo all"), () => take([]), none)));
    }
  }

  lab.lesson.Clicks = Clicks;
})(window.ConsensusLab);
