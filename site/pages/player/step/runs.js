// What the parts of a step share: the runs that they show, and the bar that says what a run or a test has shown.
(function (lab) {
  "use strict";

  const { make, fill } = lab.lesson;

  const wantsMotion = () => matchMedia("(prefers-reduced-motion: no-preference)").matches;

  /**
   * Fetches a run that consensus_lab/site/workbench/step_runs.py has made.
   * @param {string} path
   */
  async function storedRun(path) {
    const { data, ...deck } = await lab.fetchRounds(path, path);
    return { data, deck };
  }

  /**
   * Shows a run in place of all that `holder` holds, and promises its player. The rounds of the run may begin in its middle.
   * @param {HTMLElement} holder
   * @param {{data: any, deck: any}} run
   * @param {boolean} asks whether the reader is asked the story's own questions
   */
  async function showRun(holder, { data, deck }, asks = false) {
    const rounds = deck.rounds.map((/** @type {object} */ round) => (asks ? round : { ...round, question: null }));
    const roundOfStep = deck.round_of.map((/** @type {number} */ round) => Math.max(round - deck.first, 0));
    const given = [data, { rounds, round_of: roundOfStep, first: 0, decisive: rounds.length - 1, redraw: deck.redraw }];
    const player = /** @type {any} */ (Object.assign(document.createElement("trace-player"), { given, startsBrief: true }));
    holder.style.minHeight = `${holder.offsetHeight}px`; // so that the page does not jump while the player is empty
    fill(holder, make("figure.story", { "data-one-round": rounds.length === 1 && "" }, player));
    await player.ready;
    holder.style.minHeight = "";
    return player;
  }

  /** A reader who has asked for less motion gets the end of the run, and can step through it from its start. @param {any} player */
  function play(player) {
    if (wantsMotion() && player.end > 0) player.play();
    else player.rest(player.end);
  }

  /** @param {Element} element @param {ScrollLogicalPosition} block */
  function bringIntoView(element, block = "nearest") {
    element.scrollIntoView({ block, behavior: wantsMotion() ? "smooth" : "instant" });
  }

  /** @param {number} pixels */
  function scrollDown(pixels) {
    scrollBy({ top: pixels, behavior: wantsMotion() ? "smooth" : "instant" });
  }

  /** @param {unknown} error */
  const reasonOf = (error) => (error instanceof Error ? error.message : String(error));

  /** A verdict or a prompt on the left, and the way onward on the right. A screen reader says each new text. */
  class Bar {
    words = make("div.step-words", { role: "status" });
    actions = make("div.step-actions");
    box = make("div.step-bar", { "data-tone": "none" }, this.words, this.actions);

    /**
     * @param {"none" | "plain" | "busy" | "good" | "bad"} tone with "none", the bar takes no room
     * @param {any[]} words @param {any[]} actions
     */
    show(tone, words = [], actions = []) {
      this.box.dataset.tone = tone;
      fill(this.words, words);
      fill(this.actions, actions);
    }

    get tone() { return this.box.dataset.tone; }
  }

  Object.assign(lab.step, { wantsMotion, storedRun, showRun, play, bringIntoView, scrollDown, reasonOf, Bar });
})(window.ConsensusLab);
