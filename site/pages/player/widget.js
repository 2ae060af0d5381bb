// A figure with sliders and switches. Python has drawn a picture for each position; this only picks one.
(function (lab) {
  "use strict";

  class BoardWidget extends HTMLElement {
    connectedCallback() { lab.whenNear(this, () => this.load()); }

    async load() {
      this.positions = (await lab.fetchRounds(this.dataset.name, this.dataset.file)).rounds;
      // All sentences lie on top of each other, and one is visible. So the figure is as high as the longest needs.
      const sentences = [...new Set(this.positions.map((each) => each.sentence))];
      this.lines = new Map(sentences.map((sentence) => [sentence, lab.coloured("", sentence)]));
      this.querySelector(".widget-sentences").replaceChildren(...this.lines.values());
      for (const input of this.querySelectorAll("input")) input.disabled = false;
      this.addEventListener("input", () => this.show());
      this.addEventListener("submit", (event) => event.preventDefault());
      addEventListener("resize", () => this.show());
      this.show();
      this.followScrolling();
    }

    // A widget that opens at a harmless case is a puzzle. A reader who scrolls on without trying gets its solution, just
    // before the figure begins to leave the window.
    followScrolling() {
      const figure = this.closest("figure"), places = JSON.parse(figure.dataset.telling);
      const following = new AbortController(), { signal } = following;
      let before = scrollY;
      addEventListener("scroll", () => {
        const moved = scrollY - before;
        before = scrollY;
        if (moved <= 0 || moved > innerHeight || figure.getBoundingClientRect().top > innerHeight / 6) return; // not at a jump
        following.abort();
        this.querySelector("[aria-live]").setAttribute("aria-live", "off"); // a screen reader is in the text by now
        places.forEach((place, index) => {
          const inputs = this.querySelectorAll(".widget-control")[index].querySelectorAll("input");
          if (inputs[0].type === "range") inputs[0].value = place;
          else inputs[place].checked = true;
        });
        if (places.length) this.show();
      }, { signal, passive: true });
      for (const touch of ["focusin", "input"]) {
        this.addEventListener(touch, () => {
          following.abort();
          this.querySelector("[aria-live]").setAttribute("aria-live", "polite");
        });
      }
    }

    // The controls are the digits of the position's number.
    get position() {
      let place = 0;
      for (const control of this.querySelectorAll(".widget-control")) {
        const count = control.querySelectorAll("option, [type=radio]").length;
        place = place * count + Number(control.querySelector("[type=range], :checked").value);
      }
      return this.positions[place];
    }

    show() {
      const { position } = this, board = this.querySelector(".widget-board");
      const before = board.querySelector("svg");
      board.innerHTML = position[lab.sizeFor(this)];
      // In a diagram, things glide from one station to the next.
      if (position !== this.shown && board.querySelector('[data-key^="station "]')) lab.blend(before, board.querySelector("svg"));
      this.shown = position;
      for (const [sentence, line] of this.lines) line.style.visibility = sentence === position.sentence ? "" : "hidden";
      for (const slider of this.querySelectorAll("[type=range]")) {
        const { words } = slider.list.options[slider.value].dataset;
        slider.setAttribute("aria-valuetext", words);
        slider.parentElement.querySelector("output").textContent = words;
      }
    }
  }

  customElements.define("board-widget", BoardWidget);
})(window.ConsensusLab = window.ConsensusLab || {});
