// The opening tour on the home page: one picture and one sentence per click. Where the run needs a request or a fault,
// it waits until the visitor makes it. The build has computed all rounds (consensus_lab/site/home.py).
//
// The visitor chooses the value of the first write. The servers never look inside a value, so the run is the same for
// each one, and we only have to put it into the pictures and the sentences.
(function (lab) {
  "use strict";

  /**
   * @typedef {{ label: string, node: string | null, value?: string }} Action What the visitor does to get to the next round.
   * @typedef {{ sentence: string, wide: string, narrow: string, action?: Action }} Round
   * @typedef {{ rounds: Round[] }} Deck
   */

  const VALUES = /\b[A-Z]\b/g; // each value of the run is a capital letter

  class Tour {
    /**
     * @param {HTMLElement} box
     * @param {Deck} deck
     */
    constructor(box, deck) {
      this.box = box;
      // The board reads `deck`, `round` and `clientWidth` from its owner, as it does from a figure's player.
      this.deck = deck;
      this.round = 0;
      this.builtDeck = deck; // without the visitor's value
      this.value = firstValueOf(deck);
      this.board = new lab.Board(this);
      this.board.field.removeAttribute("tabindex");
      this.board.field.removeAttribute("role");
      this.sentence = /** @type {HTMLElement} */ (box.querySelector(".tour-sentence"));
      this.ending = /** @type {HTMLElement} */ (document.querySelector(".tour-end"));
      this.backButton = lab.action("tour-back", lab.tr("Back"), () => this.go(this.round - 1));
      this.nextButton = lab.action("tour-next", "", () => this.goOn());
      this.count = lab.element("span", "tour-count");
      this.valueField = Object.assign(document.createElement("input"), { value: this.value, autocomplete: "off" });
      this.valueLabel = lab.element("label", "tour-value", lab.tr("Type any letter, digit or emoji"));
    }

    get clientWidth() {
      return this.box.clientWidth;
    }

    get action() {
      return this.deck.rounds[this.round].action;
    }

    get isOver() {
      return this.round === this.deck.rounds.length - 1;
    }

    start() {
      const controls = lab.element("div", "tour-controls");
      const turn = lab.element("div", "tour-onward");
      this.valueLabel.append(this.valueField);
      this.valueField.addEventListener("focus", () => this.valueField.select());
      this.valueField.addEventListener("compositionend", () => this.readValue());
      this.valueField.addEventListener("input", (event) => {
        if (!(event instanceof InputEvent && event.isComposing)) this.readValue();
      });
      turn.append(this.valueLabel, this.nextButton);
      controls.append(this.backButton, turn, this.count);
      this.box.querySelector(".tour-picture")?.replaceChildren(this.board.field);
      this.box.append(controls, this.ending);
      this.box.addEventListener("keydown", (event) => this.pressKey(event));
      this.box.dataset.pageKeys = "ArrowLeft ArrowRight"; // see keys.js
      this.box.addEventListener("page-key", (event) => this.pressArrow(/** @type {CustomEvent} */ (event).detail));
      this.board.field.addEventListener("click", (/** @type {MouseEvent} */ event) => this.clickPicture(event));
      this.go(0);
      new ResizeObserver(() => this.fitWidth().catch(console.error)).observe(this.box);
    }

    async fitWidth() {
      this.builtDeck = await roundsFor(this.box);
      this.deck = withValue(this.builtDeck, this.value);
      this.showPicture(false);
    }

    /** Takes the last character that the visitor has typed, unless a later write of the tour has that value. */
    readValue() {
      const usual = firstValueOf(this.builtDeck);
      const characters = [...new Intl.Segmenter().segment(this.valueField.value.trim())];
      const typed = characters.at(-1)?.segment ?? "";
      const isTaken = typed !== usual && this.builtDeck.rounds.some(({ sentence }) => sentence.match(VALUES)?.some((value) => value === typed));
      // Two equal values would look like one write.
      this.value = isTaken ? typed.toLowerCase() : typed || usual;
      this.valueField.value = typed && this.value;
      this.deck = withValue(this.builtDeck, this.value);
      this.nextButton.textContent = this.nextLabel();
    }

    goOn() {
      if (document.activeElement === this.valueField) this.nextButton.focus({ preventScroll: true });
      this.go(this.isOver ? 0 : this.round + 1);
    }

    /** @param {KeyboardEvent} event */
    pressKey(event) {
      if (event.altKey || event.ctrlKey || event.metaKey) return;
      if (event.target === this.valueField) {
        if (event.key !== "Enter" || event.isComposing) return;
        event.preventDefault(); // or the same key would also press the button that gets the focus
        this.goOn();
      }
      this.pressArrow(event.key);
      // A key that is held down would go on to follow the link at the tour's end, before anyone has read it.
      if (event.repeat && this.isOver && event.key === "Enter") event.preventDefault();
    }

    /** @param {string} key */
    pressArrow(key) {
      if (key === "ArrowLeft") this.go(this.round - 1);
      if (key !== "ArrowRight" || this.isOver) return;
      // The arrow does not take the visitor's turn. It leads to the button, so that Enter does.
      if (this.action) this.nextButton.focus({ preventScroll: true });
      else this.goOn();
    }

    /** @param {MouseEvent} event */
    clickPicture(event) {
      if (event.target instanceof Element && event.target.closest(".tour-target")) this.goOn();
    }

    /** @param {number} round */
    go(round) {
      const isOnward = round === this.round + 1;
      this.round = Math.max(round, 0);
      this.box.dataset.round = String(this.round);
      this.showPicture(isOnward);
      this.sentence.textContent = this.deck.rounds[this.round].sentence;
      this.count.textContent = `${this.round + 1} / ${this.deck.rounds.length}`;
      this.backButton.ariaDisabled = String(this.round === 0);
      this.nextButton.textContent = this.nextLabel();
      this.valueLabel.hidden = !this.action?.value;
      this.nextButton.classList.toggle("tour-turn", Boolean(this.action));
      this.nextButton.classList.toggle("tour-again", this.isOver);
      this.ending.hidden = !this.isOver;
      if (this.isOver) {
        lab.course.reach(this.box.id);
        this.ending.querySelector("a")?.focus({ preventScroll: true }); // so that Enter leads on
        this.ending.scrollIntoView({ block: "nearest" });
      } else if (isOnward) this.box.scrollIntoView({ block: "nearest" });
    }

    nextLabel() {
      if (this.action) return lab.tr("Your turn: {action}", { action: this.action.label });
      if (this.isOver) return lab.tr("Start again");
      return this.round === 0 ? lab.tr("Start the tour") : lab.tr("Next");
    }

    /** @param {boolean} isOnward Whether the round before was in sight, so that the picture may move. */
    showPicture(isOnward) {
      this.board.show(isOnward);
      for (const node of this.board.field.querySelectorAll("[data-node]")) {
        node.classList.toggle("tour-target", node.dataset.node === this.action?.node);
      }
    }
  }

  /** @param {Deck} deck */
  function firstValueOf(deck) {
    return deck.rounds.find(({ action }) => action?.value)?.action?.value ?? "";
  }

  /**
   * The rounds with `value` in place of the value of the first write.
   * @param {Deck} deck
   * @param {string} value
   * @returns {Deck}
   */
  function withValue(deck, value) {
    const usual = firstValueOf(deck);
    if (value === usual) return deck;
    const reworded = (/** @type {string} */ words) => words.replace(VALUES, (found) => (found === usual ? value : found));
    const rounds = deck.rounds.map(({ sentence, wide, action }) => {
      const picture = rewordedPicture(wide, reworded); // a file has the pictures of one size under both names
      return { sentence: reworded(sentence), wide: picture, narrow: picture, action: action && { ...action, label: reworded(action.label) } };
    });
    return { rounds };
  }

  /**
   * @param {string} picture
   * @param {(words: string) => string} reworded
   */
  function rewordedPicture(picture, reworded) {
    const holder = document.createElement("div");
    holder.innerHTML = picture;
    const svg = /** @type {SVGSVGElement} */ (holder.firstElementChild);
    svg.ariaLabel = reworded(svg.ariaLabel ?? "");
    for (const line of svg.querySelectorAll("text, desc")) {
      const words = line.textContent ?? "";
      line.textContent = reworded(words);
      if (words.length === 1 && line.textContent !== words) {
        // A line is stretched to the width that was measured for it, which would distort a single character.
        const middle = Number(line.getAttribute("x")) + Number(line.getAttribute("textLength")) / 2;
        line.setAttribute("x", String(middle));
        line.setAttribute("text-anchor", "middle");
        line.removeAttribute("textLength");
      }
    }
    return holder.innerHTML;
  }

  /**
   * Loads the rounds with the wide or the narrow pictures, whichever fit the box.
   * @param {HTMLElement} box
   * @returns {Promise<Deck>}
   */
  function roundsFor(box) {
    const size = lab.sizeFor(box);
    return lab.fetchRounds(`tour ${size}`, `${box.dataset.rounds}.${size}.js`);
  }

  /** @param {HTMLElement} box */
  async function begin(box) {
    const deck = await roundsFor(box);
    new Tour(box, deck).start();
  }

  const box = document.getElementById("tour");
  // If the rounds cannot be loaded, the first picture stays.
  if (box?.matches(".tour")) begin(box).catch((error) => console.error(error));
})(window.ConsensusLab);
