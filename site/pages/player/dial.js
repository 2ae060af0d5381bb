// A figure with sliders and switches. Python has drawn a picture for each position; this only picks one.
(function (lab) {
  "use strict";

  class BoardDial extends HTMLElement {
    connectedCallback() { lab.whenNear(this, () => this.load()); }

    async load() {
      this.positions = (await lab.fetchRounds(this.dataset.name, this.dataset.file)).rounds;
      // All sentences lie on top of each other, and one is visible. So the figure is as high as the longest needs.
      const sentences = [...new Set(this.positions.map((each) => each.sentence))];
      this.lines = new Map(sentences.map((sentence) => [sentence, lab.coloured("", sentence)]));
      this.querySelector(".dial-sentences").replaceChildren(...this.lines.values());
      for (const input of this.querySelectorAll("input")) input.disabled = false;
      this.addEventListener("input", () => this.show());
      this.addEventListener("submit", (event) => event.preventDefault());
      addEventListener("resize", () => this.show());
      this.show();
    }

    // The controls are the digits of the position's number.
    get position() {
      let place = 0;
      for (const control of this.querySelectorAll(".dial-control")) {
        const count = control.querySelectorAll("option, [type=radio]").length;
        place = place * count + Number(control.querySelector("[type=range], :checked").value);
      }
      return this.positions[place];
    }

    show() {
      const { position } = this, board = this.querySelector(".dial-board");
      board.innerHTML = position[lab.sizeFor(this)];
      for (const [sentence, line] of this.lines) line.style.visibility = sentence === position.sentence ? "" : "hidden";
      for (const slider of this.querySelectorAll("[type=range]")) {
        const { words } = slider.list.options[slider.value].dataset;
        slider.setAttribute("aria-valuetext", words);
        slider.parentElement.querySelector("output").textContent = words;
      }
    }
  }

  customElements.define("board-dial", BoardDial);
})(window.ConsensusLab = window.ConsensusLab || {});
