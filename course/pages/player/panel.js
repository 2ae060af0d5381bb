// Below a figure that was taken over: its branches, what happened, a rule to edit, and the search of every schedule.
(function (lab) {
  "use strict";

  const COUNTED = { crashes: lab.tr("crashes"), losses: lab.tr("losses"), timeouts: lab.tr("timeouts") };

  class Panel {
    constructor(laboratory, rules) {
      this.laboratory = laboratory;
      this.sources = Object.fromEntries(rules.map(({ rule, source }) => [rule, source]));
      this.box = lab.element("div", "lab-panel");
      this.branches = lab.element("div", "lab-row");
      this.branches.setAttribute("role", "group");
      this.branches.setAttribute("aria-label", lab.tr("Branches"));
      this.told = lab.element("p", "lab-told");
      this.told.setAttribute("role", "status");
      this.box.append(this.branches, this.told, this.editor(), this.text, this.checks());
      laboratory.player.stage.after(this.box);
    }

    tabs() {
      const { branches, on, player } = this.laboratory;
      this.branches.replaceChildren(...branches.map((branch, index) => {
        const tab = lab.action("lab-branch", `${branch.name} (${branch.data.frames.length})`, () => this.laboratory.put(index, branch.data.frames.length));
        tab.setAttribute("aria-pressed", index === on);
        return tab;
      }), lab.action("lab-link", lab.tr("Copy a link to this run"), () => this.copy()), lab.action("", lab.tr("Back to the story"), () => location.reload()));
      player.dataset.branches = branches.length;
    }

    async copy() {
      const link = await lab.linkTo(this.laboratory);
      try { await navigator.clipboard.writeText(link); this.say(lab.tr("The link is copied.")); }
      catch { history.replaceState(null, "", link); this.say(lab.tr("The link stands in the address bar.")); }
    }

    say(text, line) {
      this.told.textContent = line ? `${lab.tr("Line {number} of your rule", { number: line })}: ${text}` : text;
      if (line) this.select(line);
    }

    select(line) {
      const lines = this.text.value.split("\n"), from = lines.slice(0, line - 1).join("\n").length + (line > 1);
      this.text.focus({ preventScroll: true });
      this.text.setSelectionRange(from, from + (lines[line - 1] || "").length);
    }

    // -- a rule -------------------------------------------------------------------------------------------------------

    editor() {
      const { laboratory } = this, row = lab.element("div", "lab-row");
      this.rule = lab.element("select", "lab-rule");
      this.rule.setAttribute("aria-label", lab.tr("Rule"));
      for (const name of Object.keys(this.sources)) this.rule.append(new Option(name, name));
      this.text = Object.assign(lab.element("textarea", "lab-text"), { spellcheck: false, rows: 9 });
      this.text.setAttribute("aria-label", lab.tr("Source of the rule"));
      this.text.addEventListener("keydown", (event) => this.indent(event));
      this.rule.addEventListener("change", () => this.show());
      this.show();
      const play = lab.action("lab-play", lab.tr("Play on with this rule"), () =>
        laboratory.edit({ ...laboratory.edits, [this.rule.value]: this.text.value }));
      const undo = lab.action("lab-undo", lab.tr("As it was"), () => {
        const { [this.rule.value]: changed, ...others } = laboratory.edits;
        laboratory.edits = others;
        this.show();
        if (changed) laboratory.edit(others);
      });
      row.append(lab.element("strong", "", lab.tr("Change a rule")), this.rule, play, undo);
      return row;
    }

    show() { this.text.value = this.laboratory.edits[this.rule.value] || this.sources[this.rule.value]; }

    // A new line begins where the last one did, and one step further after a colon.
    indent(event) {
      if (event.key !== "Enter" || event.shiftKey) return;
      const { value, selectionStart, selectionEnd } = this.text;
      const line = value.slice(0, selectionStart).split("\n").pop();
      const margin = /^\s*/.exec(line)[0] + (/:\s*$/.test(line) ? "    " : "");
      event.preventDefault();
      this.text.setRangeText(`\n${margin}`, selectionStart, selectionEnd, "end");
    }

    // -- every schedule -----------------------------------------------------------------------------------------------

    checks() {
      const row = lab.element("div", "lab-row"), commits = /commit/.test(this.laboratory.player.story.data.protocol);
      this.counts = { crashes: number("crashes", 2, commits ? 1 : 0), losses: number("losses", 2, 0), timeouts: number("timeouts", 3, commits ? 1 : 0) };
      this.fromHere = Object.assign(lab.element("input"), { type: "checkbox", checked: true });
      const here = lab.element("label", "", ` ${lab.tr("from this step on")}`);
      here.prepend(this.fromHere);
      this.check = lab.action("lab-check", lab.tr("Check every schedule"), () => this.search());
      row.append(this.check, ...Object.entries(this.counts).map(([name, field]) => labelled(COUNTED[name], field)), here);
      return row;
    }

    async search() {
      if (this.searching) return lab.python.end(lab.tr("The search was stopped."));
      const bound = Object.fromEntries(Object.entries(this.counts).map(([name, field]) => [name, Number(field.value)]));
      this.searching = true;
      this.check.textContent = lab.tr("Stop");
      try { await this.laboratory.search(bound, this.fromHere.checked); }
      catch (error) { this.say(error.message, error.line); }
      this.searching = false;
      this.check.textContent = lab.tr("Check every schedule");
    }
  }

  function number(name, most, value) {
    return Object.assign(lab.element("input", `lab-${name}`), { type: "number", min: 0, max: most, value });
  }

  function labelled(name, field) {
    const label = lab.element("label", "", `${name} `);
    label.append(field);
    return label;
  }

  lab.Panel = Panel;
})(window.ConsensusLab = window.ConsensusLab || {});
