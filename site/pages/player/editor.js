// The editor of the playground: one rule at a time, the most relevant first.
(function (lab) {
  "use strict";

  class Editor {
    constructor(laboratory, rules) {
      Object.assign(this, { laboratory, rules });
      this.rule = lab.element("select", "lab-rule");
      this.rule.setAttribute("aria-label", lab.tr("Rule"));
      for (const { rule, group } of rules) {
        if (this.rule.lastChild?.label !== group) this.rule.append(Object.assign(lab.element("optgroup"), { label: group }));
        this.rule.lastChild.append(new Option(rule, rule));
      }
      const wanted = [...Object.keys(laboratory.edits), new URLSearchParams(location.search).get("rule")];
      this.rule.value = wanted.find((name) => rules.some(({ rule }) => rule === name)) || this.rule.value;
      this.rule.addEventListener("change", () => this.show());
      this.text = Object.assign(lab.element("code-editor", "lab-text"), { label: lab.tr("Source of the rule") });
      this.text.addEventListener("run", () => this.play());
      const head = lab.element("div", "lab-row"), foot = lab.element("div", "lab-row");
      head.append(lab.element("strong", "", lab.tr("Change a rule")), this.rule);
      foot.append(lab.action("lab-play", lab.tr("Replay with this rule"), () => this.play()), lab.action("lab-undo", lab.tr("Restore the original"), () => this.undo()));
      this.box = lab.element("div", "lab-editor");
      this.box.append(head, this.text, foot);
      this.box.hidden = !rules.length;
      if (rules.length) this.show();
    }

    async show() {
      const rule = this.rule.value, { laboratory } = this;
      const source = laboratory.edits[rule] ?? await laboratory.trying(() => laboratory.ask({ ask: "source", rule }));
      await this.text.ready?.catch(() => {}); // the editor says so itself
      if (rule !== this.rule.value || source === undefined) return;
      this.text.members = { "": this.rules.find((each) => each.rule === rule).members };
      this.text.open(source);
      this.text.dataset.rule = rule;
    }

    play() { return this.laboratory.edit({ ...this.laboratory.edits, [this.rule.value]: this.text.value }); }

    async undo() {
      const { [this.rule.value]: changed, ...others } = this.laboratory.edits;
      if (changed === undefined) this.laboratory.say(""); else await this.laboratory.edit(others);
      await this.show();
    }

    // Marks the rules that differ from the protocol's own.
    mark() {
      for (const option of this.rule.options) option.text = option.value + (option.value in this.laboratory.edits ? " ✎" : "");
    }

    select(line) { this.text.goToLine(line); }
  }

  Object.assign(lab, { Editor });
})(window.ConsensusLab = window.ConsensusLab || {});
