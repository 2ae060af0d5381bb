// "Practise" at the end of a chapter. Python makes each problem with its key (site/browser/practise.py), and draws its run
// while the reader thinks.
(function (lab) {
  "use strict";

  const make = (tag, className, properties) => Object.assign(document.createElement(tag), { className }, properties);
  const button = (textContent, onclick) => make("button", "md-button", { type: onclick ? "button" : "submit", textContent, onclick });

  // "7 b" is 7B, and "16,50 s" is 16.5, also in the wide letters of a Chinese keyboard.
  function plain(text) {
    const bare = text.normalize("NFKC").toUpperCase().replace(/\s/g, "");
    const number = /^(\d+(?:[.,。]\d+)?)(S|秒|BYTES|字节)?$/.exec(bare);
    return number ? String(Number(number[1].replace(/[,。]/, "."))) : bare.replace(/[,.、](?=[A-Z])/, "");
  }

  class Practice {
    number = 0;
    tried = 0;
    solved = 0;

    constructor(box) {
      this.box = box;
      box.dataset.seed ??= Math.random().toString(36).slice(2);
      this.body = make("div", "");
      this.status = make("span", "practise-status", { role: "status" });
      this.more = button(lab.tr("Give me a problem"), () => this.next());
      const foot = make("div", "practise-row practise-foot");
      foot.append(this.more, this.status);
      box.replaceChildren(this.body, foot);
    }

    ask(script = "") {
      const { chapter, seed } = this.box.dataset;
      return lab.python.ask({ ask: "practise", about: { chapter, seed, number: this.number, script } });
    }

    async next() {
      if (this.isBusy) return;
      this.isBusy = true;
      const loaded = this.number ? () => {} : lab.showLoading(this.status);
      try {
        this.show(await this.ask().finally(loaded));
        this.number += 1;
        this.more.textContent = lab.tr("Another problem");
        this.count();
      } catch (error) {
        this.status.textContent = error.message;
      }
      this.isBusy = false;
    }

    count() {
      const { solved, tried } = this;
      this.status.textContent = tried ? lab.tr("{solved} of {tried} right", { solved, tried }) : "";
    }

    show(problem) {
      const title = make("p", "practise-title", { textContent: problem.title, tabIndex: -1 });
      const form = make("form", ""), options = make("fieldset", "practise-row", { ariaLabel: problem.question });
      for (const value of problem.options) {
        const label = make("label", "");
        label.append(make("input", "", { type: problem.several ? "checkbox" : "radio", name: "answer", value }), value);
        options.append(label);
      }
      if (!problem.options.length) options.append(make("input", "", { type: "text", name: "answer", autocomplete: "off", ariaLabel: problem.question }));
      const check = button(lab.tr("Check my answer")), run = this.ask(problem.run).catch((error) => ({ error }));
      form.append(options, check);
      form.onsubmit = (event) => {
        event.preventDefault();
        const given = new FormData(form).getAll("answer").filter((text) => text.trim());
        if (!given.length) { this.status.textContent = lab.tr("Give an answer first."); return; }
        options.disabled = true;
        check.remove();
        this.judge(problem, problem.options.length ? given : given.map(plain), run);
      };
      this.body.replaceChildren(title, make("div", "practise-statement", { innerHTML: problem.statement }), form);
      title.focus();
    }

    async judge({ right, reason }, given, run) {
      const isRight = given.length === right.length && given.every((each) => right.includes(each));
      this.tried += 1;
      this.solved += isRight;
      this.count();
      for (const input of this.body.querySelectorAll("label input"))
        input.parentElement.className = right.includes(input.value) ? "practise-right" : input.checked ? "practise-wrong" : "";
      const words = isRight ? lab.tr("That is right.") : lab.tr("Not quite. The answer is: {answer}.", { answer: right.join("; ") });
      const verdict = make("p", `practise-verdict practise-${isRight ? "right" : "wrong"}`, { tabIndex: -1 });
      verdict.append(make("strong", "", { textContent: words }), " ", reason);
      const figure = make("div", "practise-run");
      this.body.append(verdict, figure);
      verdict.focus();
      const { rounds, error } = await run;
      if (error) figure.textContent = error.message;
      else showRun(figure, rounds);
    }
  }

  function showRun(figure, rounds) {
    const board = make("div", "widget-board"), words = make("p", "", { ariaLive: "polite" }), place = make("span", "");
    const slider = make("input", "", { type: "range", min: 0, max: rounds.length - 1, value: 1, ariaLabel: lab.tr("The run") });
    function go(by) {
      slider.valueAsNumber += by;
      const round = rounds[slider.value];
      board.innerHTML = round[lab.sizeFor(figure)];
      words.replaceChildren(make("strong", "", { textContent: round.narration }), " ", round.sentence);
      place.textContent = `${slider.value} / ${slider.max}`;
    }
    slider.oninput = () => go(0);
    const controls = make("div", "practise-row");
    controls.append(button(lab.tr("Previous round"), () => go(-1)), button(lab.tr("Next round"), () => go(1)), slider, place);
    figure.append(controls, board, words);
    go(0);
  }

  document.querySelectorAll(".practise").forEach((box) => new Practice(box));
})(window.ConsensusLab = window.ConsensusLab || {});
