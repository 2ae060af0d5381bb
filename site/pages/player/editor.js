// The editor of the playground: one rule at a time, the most relevant first. What the reader has typed into a rule is a
// draft until it is replayed or checked. Drafts outlast a look at another rule or protocol, and all are replayed together.
(function (lab) {
  "use strict";

  class Editor {
    constructor(laboratory, rules) {
      Object.assign(this, { laboratory, rules, originals: {}, drafts: laboratory.drafts[laboratory.story] ??= {} });
      this.rule = lab.element("select", "lab-rule");
      this.rule.setAttribute("aria-label", lab.tr("Rule"));
      for (const { rule, group } of rules) {
        if (this.rule.lastChild?.label !== group) this.rule.append(Object.assign(lab.element("optgroup"), { label: group }));
        this.rule.lastChild.append(new Option(rule, rule));
      }
      this.chooseFirstOf([...Object.keys({ ...laboratory.edits, ...this.drafts }), new URLSearchParams(location.search).get("rule")]);
      this.rule.addEventListener("change", () => this.show());
      this.text = Object.assign(lab.element("code-editor", "lab-text"), { label: lab.tr("Source of the rule") });
      this.text.addEventListener("run", () => this.play());
      this.text.addEventListener("edited", () => this.changed());
      const head = lab.element("div", "lab-row"), foot = lab.element("div", "lab-row");
      head.append(lab.element("strong", "", lab.tr("Change a rule")), this.rule);
      foot.append(lab.action("lab-play", lab.tr("Replay with this rule"), () => this.play()), lab.action("lab-undo", lab.tr("Restore the original"), () => this.undo()));
      this.box = lab.element("div", "lab-editor");
      this.box.append(head, this.text, foot);
      this.box.hidden = !rules.length;
      if (rules.length) this.show();
    }

    chooseFirstOf(names) {
      this.rule.value = names.find((name) => this.rules.some(({ rule }) => rule === name)) || this.rule.value;
    }

    async show() {
      const rule = this.rule.value, { laboratory } = this;
      if (!rule) return;
      if (!(rule in laboratory.edits)) this.originals[rule] ??= await laboratory.trying(() => laboratory.ask({ ask: "source", rule }));
      await this.text.ready?.catch(() => {}); // the editor says so itself
      this.keepDraft();
      const source = this.drafts[rule] ?? this.inForce(rule);
      if (rule !== this.rule.value || source === undefined) return;
      this.text.members = { "": this.rules.find((each) => each.rule === rule).members };
      this.text.open(source);
      this.keptText = this.text.value;
      this.text.dataset.rule = rule;
    }

    // A link has brought these rules, which take the place of their drafts.
    showLinked(names) {
      for (const name of names) this.dropDraft(name);
      this.chooseFirstOf(names);
      this.mark();
      return this.show();
    }

    inForce(rule) { return this.laboratory.edits[rule] ?? this.originals[rule]; }

    keepDraft() {
      const { rule } = this.text.dataset;
      if (rule && this.text.value !== this.keptText) this.drafts[rule] = this.keptText = this.text.value;
      for (const [name, text] of Object.entries(this.drafts)) if (text === this.inForce(name)) delete this.drafts[name];
    }

    dropDraft(rule) {
      this.keepDraft();
      delete this.drafts[rule];
    }

    // Whether any rule has another text here than in the runs.
    get hasDrafts() {
      this.keepDraft();
      return Object.keys(this.drafts).length > 0;
    }

    // All rules of the reader's, as the editor has them.
    get texts() {
      this.keepDraft();
      return { ...this.laboratory.edits, ...this.drafts };
    }

    changed() {
      this.mark();
      this.laboratory.panel.codeChanged();
    }

    play() {
      const { rule } = this.text.dataset;
      return rule && this.laboratory.edit({ ...this.texts, [rule]: this.text.value });
    }

    async undo() {
      const rule = this.rule.value, { [rule]: changed, ...others } = this.laboratory.edits;
      this.dropDraft(rule);
      if (changed === undefined) this.laboratory.say(""); else await this.laboratory.restore(others);
      await this.show();
      this.changed();
    }

    // Marks the rules that differ from the protocol's own.
    mark() {
      const { texts } = this;
      for (const option of this.rule.options) option.text = option.value + (option.value in texts ? " ✎" : "");
    }

    // If several rules are edited, the sentence about an error begins with the name of the one that has it.
    async select(line, sentence) {
      const named = Object.keys(this.texts).find((rule) => sentence.startsWith(`${rule}: `));
      if (named && named !== this.rule.value) {
        this.chooseFirstOf([named]);
        await this.show();
      }
      this.text.goToLine(line);
    }
  }

  Object.assign(lab, { Editor });
})(window.ConsensusLab = window.ConsensusLab || {});
