// The end of a lesson's steps. It says whose each rule is, and opens a free board on which those rules run together.
// It then leads to the next stop of the course's path.
(function (lab) {
  "use strict";

  const { make, button, fill } = lab.lesson;
  const { Bar } = lab.step;
  /** @type {Record<string, string>} */
  const SIGNS = { passed: "✓", failed: "✗", untested: "?", unwritten: "" };

  /** @typedef {{step: string, name: string, rule: string, further: boolean, isOnBoard: boolean}} Rule */

  /**
   * A free board grows with its run. The page scrolls along, so that a button stays under the pointer that has pressed it.
   * @param {HTMLElement} board
   */
  function keepPressedButtonInPlace(board) {
    /** @type {{control: Element, top: number, scrolled: number} | null} */
    let pressed = null;
    board.addEventListener("pointerdown", ({ target }) => {
      const control = target instanceof Element ? target.closest("button") : null;
      pressed = control && { control, top: control.getBoundingClientRect().top, scrolled: scrollY };
    });
    new ResizeObserver(() => {
      if (!pressed || pressed.scrolled !== scrollY) return; // The reader has scrolled elsewhere since.
      if (!pressed.control.getClientRects().length) return; // The button is gone.
      lab.keepInPlace(pressed.control, pressed.top);
      pressed.scrolled = scrollY;
    }).observe(board);
  }

  /** @param {string} state */
  function whoseRule(state) {
    /** @type {Record<string, string>} */
    const words = {
      passed: lab.tr("Yours, and it passes its tests"),
      failed: lab.tr("Yours, but it fails a test"),
      untested: lab.tr("Yours, but not tested yet"),
      unwritten: lab.tr("The library's"),
    };
    return words[state];
  }

  /**
   * The bar that leads on along the path. Its first link is the usual way.
   * @param {{address: string, label: string}[]} links @param {Element} [words]
   */
  function wayOnward([usual, ...others], words) {
    const bar = new Bar();
    const skips = others.map(({ address, label }) => make("a.step-link", { href: address }, label));
    const next = usual && make("a.step-next.step-plain", { href: usual.address }, usual.label, make("span", { "aria-hidden": "true" }, " →"));
    bar.show("plain", [words], [...skips, next]);
    return bar.box;
  }

  class Ending {
    remaining = make("p.step-remaining");
    elsewhere = make("p.step-aside");
    list = make("ul.step-rules");
    bar = new Bar();
    board = make("div.step-own");
    #shownState = "";

    /** @param {HTMLElement} element @param {{rules: Rule[], graded: string[], leadsToSystem: boolean, onward: any[]}} facts @param {any} desk */
    constructor(element, facts, desk) {
      this.desk = desk;
      this.rules = facts.rules;
      const [offer, boardNumber] = desk.lesson.own_boards[0] ?? [];
      // An offer such as "Run my ZAB" must not be taken for the real servers of the next card.
      this.offer = offer && facts.leadsToSystem ? lab.tr("{offer}, in the simulator", { offer }) : offer;
      this.boardNumber = boardNumber;
      this.graded = facts.graded;
      const ownRules = this.rules.length > 0 && [this.list, this.bar.box, this.board];
      element.append(make("div.step-tally", ownRules, wayOnward(facts.onward, make("div", this.remaining, this.elsewhere))));
      keepPressedButtonInPlace(this.board);
      desk.onChange(() => this.#update());
      this.#update();
    }

    /** The board runs every rule that the reader has begun, so a further one is listed as soon as it is begun. */
    get #listed() { return this.rules.filter(({ name, further }) => !further || this.desk.stateOf(name) !== "unwritten"); }

    #update() {
      const states = this.#listed.map(({ name }) => this.desk.stateOf(name));
      const open = this.graded.filter((name) => this.desk.stateOf(name) !== "passed");
      const state = JSON.stringify([states, open, this.#listed.map(({ step }) => this.desk.progressOf(step).read)]);
      if (this.desk.text !== this.textOnBoard) fill(this.board); // It would show rules that the reader no longer has.
      if (state === this.#shownState) return;
      this.#shownState = state;
      fill(this.list, this.#listed.map((rule) => this.#row(rule)));
      this.#showRemaining(open);
      if (!this.offer) return;

      const statesOnBoard = states.filter((_, index) => this.#listed[index].isOnBoard);
      const isBegun = statesOnBoard.some((each) => each !== "unwritten");
      const isComplete = isBegun && states.every((each) => each === "passed");
      const isDoubtful = statesOnBoard.some((each) => each === "failed" || each === "untested");
      let sentence = lab.tr("Write at least one of these rules, and you can run it here with the library's other rules.");
      if (isComplete) sentence = lab.tr("All of these rules are yours, and they pass their tests.");
      else if (isDoubtful) sentence = lab.tr("Not all of your rules have passed their tests. They run here as they are, and may do harm.");
      else if (isBegun) sentence = lab.tr("Your rules run here, and the library supplies the others.");
      const run = button(`step-run-mine.${isDoubtful ? "step-plain" : "step-primary"}`, this.offer, () => this.#run());
      this.bar.show(isComplete ? "good" : "plain", [make("p", sentence)], [isBegun && run]);
    }

    /** @param {string[]} open the graded exercises that have not passed */
    #showRemaining(open) {
      const words = open.length === 1 ? lab.tr("One graded exercise remains.") : lab.tr("{count} graded exercises remain.", { count: open.length });
      fill(this.remaining, open.length ? make("a", { href: this.desk.addressOf(open[0]) }, words) : lab.tr("No graded exercise remains."));
      const unlisted = this.rules.filter((rule) => !this.#listed.includes(rule));
      const links = unlisted.flatMap(({ step, rule }) => [" ", make("a", { href: `#step-${step}` }, make("code", rule))]);
      fill(this.elsewhere,
        open.length > 0 && lab.tr("The lesson's page has all the exercises."),
        links.length > 0 && make("span", " ", lab.tr("Still to write under Going further:"), links));
    }

    /** @param {Rule} rule */
    #row({ step, name, rule, isOnBoard }) {
      const state = this.desk.stateOf(name);
      const isRead = state === "unwritten" && this.desk.progressOf(step).read;
      const words = isRead ? lab.tr("The library's, which you have read") : whoseRule(state);
      const card = () => /** @type {any} */ (document.querySelector(`#step-${step} > lesson-step`))?.view;
      const link = make("a", { href: `#step-${step}` }, make("code", rule));
      link.addEventListener("click", () => card()?.go(card().writing));
      const remark = this.offer && !isOnBoard && make("span.step-aside", " ", lab.tr("(This board runs without it.)"));
      return make("li", { "data-state": state }, make("span.step-tick", { "data-state": state, "aria-hidden": "true" }, SIGNS[state]), link, make("span", words, remark));
    }

    async #run() {
      const { engine, files, text } = this.desk;
      const showOnBoard = (/** @type {string} */ _label, /** @type {any[]} */ ...parts) => fill(this.board, ...parts);
      this.textOnBoard = text;
      await lab.lesson.showOwnBoard({ engine, files, showOnBoard }, this.offer, this.boardNumber);
      lab.step.bringIntoView(this.board, "start");
      const player = this.board.querySelector("trace-player");
      if (player?.live && lab.step.wantsMotion()) player.play();
    }
  }

  Object.assign(lab.step, { Ending, SIGNS, whoseRule, wayOnward });
})(window.ConsensusLab);
