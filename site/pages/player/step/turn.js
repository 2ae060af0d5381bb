// The second part of a step, "Be p2". The reader sees what one node knows, and picks its move. The stored run of that
// move is played, and its verdict follows at the end.
(function (lab) {
  "use strict";

  const { make, button, fill } = lab.lesson;
  const { Bar, storedRun, showRun, play, bringIntoView, reasonOf } = lab.step;
  /** @type {Record<string, string>} What the arrow keys do to the run of a move. */
  const ARROWS = { ArrowLeft: "back", ArrowRight: "step" };

  /**
   * @typedef {object} Move
   * @property {string} name
   * @property {boolean} isProtocols
   * @property {boolean} isHarmful
   * @property {Element} verdict
   * @property {Element} why
   * @property {HTMLElement} button
   */

  class TurnPart {
    name = "turn";
    stage = make("div.step-stage");
    bar = new Bar();
    /** @type {Move | null} The move whose run is on the stage. */
    #chosen = null;
    /** @type {any} */
    #player = null;
    /** @type {Record<string, string> | undefined} The board as the node knows it, in both sizes. */
    viewpoint;

    /** @param {any} card */
    constructor(card) {
      this.card = card;
      this.title = card.facts.turn.title;
      const written = card.element.querySelector(".step-turn");
      /** @type {Move[]} */
      this.moves = card.facts.turn.moves.map((/** @type {object} */ facts, /** @type {number} */ index) => this.#moveIn(written, facts, index));
      const question = make("p.step-asked", { id: `question-${card.facts.name}` }, copyOf(written.querySelector(".step-question > span")));
      const moves = make("div.step-moves", { role: "group", "aria-labelledby": question.id }, this.moves.map((move) => move.button));
      this.panel = make("div.step-panel", question, moves);
      this.box = make("div.step-playing", this.stage, this.panel, this.bar.box);

      this.box.dataset.pageKeys = [...this.moves.map((_, index) => index + 1), ...Object.keys(ARROWS)].join(" ");
      this.box.addEventListener("page-key", (/** @type {CustomEvent} */ event) => this.#press(event.detail));
      this.box.addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
        const isModified = event.altKey || event.ctrlKey || event.metaKey;
        if (!isModified && !event.defaultPrevented && this.#press(event.key)) event.preventDefault();
      });
      new ResizeObserver(() => this.#drawViewpoint()).observe(this.stage);
    }

    /**
     * Reads a move from the turn as it is written for a reader without scripts.
     * @param {Element} written @param {any} facts @param {number} index
     * @returns {Move}
     */
    #moveIn(written, facts, index) {
      const answer = written.querySelectorAll("details li")[index];
      const label = [
        make("span.step-key", { "aria-hidden": "true" }, String(index + 1)),
        make("span.step-move-text", ...copyOf(written.querySelectorAll(".step-choices li")[index]).childNodes),
        make("span.step-move-result"),
      ];
      const choose = () => this.choose(this.moves[index]);
      const moveButton = button("step-move", label, choose, { "data-move": facts.name, "aria-keyshortcuts": index + 1 });
      return { ...facts, verdict: answer.children[0], why: answer.children[1], button: moveButton };
    }

    /** @returns {string[]} */
    get #tried() { return this.card.progress.moves ?? []; }

    get isDone() { return this.moves.some((move) => move.isProtocols && this.#tried.includes(move.name)); }

    get subtitle() {
      if (this.isDone) return lab.tr("You found the protocol's move");
      return this.#tried.length ? lab.tr("Try another move") : lab.tr("Choose a move");
    }

    /** Shows the question, also if a move's run was on the stage. @param {boolean} byReader */
    open(byReader) {
      this.#chosen = null;
      this.#player = null;
      fill(this.stage);
      this.update();
      const onward = this.card.onwardButton(this, this.isDone);
      this.bar.show(this.#tried.length ? "plain" : "none", [], this.#tried.length ? [onward] : []);
      const path = `${this.card.facts.files}.turn.js`;
      lab.whenNear(this.stage, async () => {
        this.viewpoint ??= (await lab.fetchRounds(path, path).catch(() => null))?.rounds[0]; // The question also works without it.
        this.#drawViewpoint();
        if (byReader && this.card.current === this && isInView(this.box)) this.card.keepInView();
      });
    }

    update() {
      for (const move of this.moves) {
        const result = this.#tried.includes(move.name) ? resultOf(move) : { name: "", words: "" };
        move.button.dataset.result = result.name;
        move.button.ariaCurrent = move === this.#chosen ? "true" : null;
        /** @type {Element} */ (move.button.lastElementChild).textContent = result.words;
      }
    }

    #drawViewpoint() {
      const size = lab.sizeFor(this.stage);
      if (this.#chosen || !this.viewpoint || this.stage.firstElementChild?.dataset.size === size) return;
      const picture = Object.assign(make("div.step-viewpoint", { "data-size": size }), { innerHTML: this.viewpoint[size] });
      picture.append(make("p", lab.tr("You see only what this node knows.")));
      fill(this.stage, picture);
    }

    /** Returns whether the key means something here. @param {string} key */
    #press(key) {
      const move = /^\d$/.test(key) ? this.moves[Number(key) - 1] : undefined;
      if (move) {
        move.button.focus({ preventScroll: true });
        this.choose(move);
      } else if (key in ARROWS) {
        this.#player?.act(ARROWS[key]);
      }
      return Boolean(move) || key in ARROWS;
    }

    /** @param {Move} move */
    async choose(move) {
      this.#chosen = move;
      this.#player?.stop();
      this.update();
      if (!this.stage.hasChildNodes()) fill(this.stage, make("p.step-note", lab.tr("Drawing the run …")));
      this.bar.show("busy", [make("p", lab.tr("Here is what can follow from this move."))]);
      try {
        const run = await storedRun(`${this.card.facts.files}.move.${move.name}.js`);
        if (this.#chosen === move) this.#play(move, await showRun(this.stage, run));
      } catch (error) {
        if (this.#chosen !== move) return;
        fill(this.stage, make("p.step-note", lab.tr("This run cannot be drawn: {reason}", { reason: reasonOf(error) })));
        this.#judge(move);
      }
    }

    /** @param {Move} move @param {any} player */
    #play(move, player) {
      if (this.#chosen !== move) return;
      this.#player = player;
      delete player.dataset.pageKeys; // The whole part takes the keys, because it also needs the digits.
      const skip = button("step-skip.step-link", lab.tr("Skip to the end"), () => player.act("last"));
      fill(this.bar.actions, skip);
      const judgeAtTheEnd = () => {
        if (player.place < player.end || this.#player !== player) return;
        player.removeEventListener("shown", judgeAtTheEnd);
        this.#judge(move);
      };
      player.addEventListener("shown", judgeAtTheEnd);
      play(player);
      this.card.keepInView();
    }

    /** @param {Move} move */
    #judge(move) {
      const wasWatching = isInView(this.stage);
      const hadFocus = this.bar.box.contains(document.activeElement);
      this.card.note({ moves: [...new Set([...this.#tried, move.name])], uncovered: true });
      const sign = move.isProtocols ? "✓ " : move.isHarmful ? "✗ " : "";
      const heading = make("p.step-heading", make("span", { "aria-hidden": "true" }, sign), move.verdict.textContent);
      const advice = !this.isDone && make("span.step-advice", " ", lab.tr("Try another move."));
      const tone = move.isProtocols ? "good" : move.isHarmful ? "bad" : "plain";
      this.bar.show(tone, [heading, make("p", copyOf(move.why), advice)], [this.card.onwardButton(this, this.isDone)]);
      if (hadFocus) (this.isDone ? this.bar.actions.lastElementChild : move.button).focus({ preventScroll: true });
      if (wasWatching) this.#bringVerdictIntoView();
    }

    /** If the verdict stands below the picture, the window may be too low for both. The picture then has to stay. */
    #bringVerdictIntoView() {
      const isBesidePicture = this.bar.box.offsetLeft > this.stage.offsetLeft;
      if (isBesidePicture) bringIntoView(this.bar.box);
      else this.card.keepInView();
    }
  }

  /** @param {Move} move */
  function resultOf(move) {
    if (move.isProtocols) return { name: "protocol", words: `✓ ${lab.tr("the protocol's move")}` };
    return move.isHarmful ? { name: "harmful", words: `✗ ${lab.tr("can do harm")}` } : { name: "other", words: lab.tr("no harm found") };
  }

  /** @param {Element} element */
  const copyOf = (element) => element.cloneNode(true);

  /** @param {Element} element */
  function isInView(element) {
    const { top, bottom } = element.getBoundingClientRect();
    return bottom > 0 && top < innerHeight;
  }

  lab.step.TurnPart = TurnPart;
})(window.ConsensusLab);
