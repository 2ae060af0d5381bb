// The part of a step that is a shell (player/shell.js). It suggests the step's commands in order, and accepts any other.
(function (lab) {
  "use strict";

  const { make } = lab.lesson;

  class ShellPart {
    name = "shell";
    title = lab.tr("Try it");
    bar = new lab.step.Bar();

    /** @param {any} card */
    constructor(card) {
      this.card = card;
      this.subtitle = card.facts.shell.title;
      /** @type {string[]} */
      this.commands = card.facts.shell.commands;
      this.box = card.element.querySelector(".step-shell");
      this.box.append(this.bar.box);
      this.shell = this.box.querySelector("tree-shell");
      this.shell.suggestions = this.commands;
      this.shell.addEventListener("changed", () => {
        if (this.shell.lines.length > 0) card.note({ commands: Math.max(this.shell.followed, card.progress.commands ?? 0) });
        this.#suggest();
      });
      if (location.hash === `#${card.frame.id}`) this.#welcome();
    }

    get isDone() { return this.card.progress.commands >= this.commands.length; }

    open() { this.#suggest(); }

    /** A link has brought the reader here, past the paragraph that introduces the shell. They can type at once. */
    #welcome() {
      const introduction = this.card.frame.previousElementSibling;
      if (introduction?.matches("p")) this.shell.output.prepend(make("div.shell-welcome", introduction.textContent));
      if (lab.isPhone()) return;
      const focusInput = () => this.shell.input.focus({ preventScroll: true });
      focusInput();
      // If the page is still loading, the browser has yet to move the focus to the link's target, which then passes it on.
      this.card.frame.tabIndex = -1;
      this.card.frame.addEventListener("focus", focusInput);
    }

    #suggest() {
      const command = this.commands[this.shell.followed] ?? "";
      this.shell.suggest(command);
      const place = lab.tr("Command {number} of {count}:", { number: this.shell.followed + 1, count: this.commands.length });
      const words = command
        ? [make("p", place, " ", make("code", command)), make("p.step-aside", lab.tr("Type it, or just press Enter."))]
        : [make("p", lab.tr("Try commands of your own, or read on."))];
      this.bar.show("plain", words, [this.card.onwardButton(this, !command)]);
    }
  }

  lab.step.ShellPart = ShellPart;
})(window.ConsensusLab);
