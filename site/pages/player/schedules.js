// "Check every schedule": the faults that a search may add, and its verdict with all that the verdict rests on.
(function (lab) {
  "use strict";

  const SIGNS = { proved: "✓", falsified: "✗" };
  const WITHDRAWN = { headline: lab.tr("The code has changed since it was checked. Check it again.") };

  class Schedules {
    constructor(laboratory, kinds) {
      this.laboratory = laboratory;
      this.counts = kinds.map(({ name, count, most }) => Object.assign(lab.element("input", `lab-${name}`), { name, type: "number", min: 0, max: most, value: count }));
      this.fromHere = Object.assign(lab.element("input"), { type: "checkbox" });
      this.check = lab.action("lab-check", lab.tr("Check every schedule"), () => this.search());
      this.verdict = lab.element("div", "lab-verdict");
      this.verdict.setAttribute("role", "status");
      this.fromHere.addEventListener("change", () => this.searching || this.show());
      const start = lab.element("div", "lab-row"), bound = this.bound = lab.element("div", "lab-row");
      start.append(this.check, labelled(this.fromHere, lab.tr("from here on")));
      bound.append(lab.tr("With at most:"), ...kinds.map(({ words }, index) => labelled(this.counts[index], words)));
      this.box = lab.element("div", "lab-schedules");
      this.box.append(start, bound, this.verdict);
    }

    async search() {
      if (this.searching) return lab.python.end(lab.tr("The search was stopped, so it proves nothing."));
      for (const field of this.counts) field.value = Math.min(Math.max(Math.round(field.value) || 0, 0), field.max);
      const bound = Object.fromEntries(this.counts.map((field) => [field.name, Number(field.value)]));
      const tell = ({ states, depth, trial, trials }) => this.show({ headline: trial
        ? lab.tr("Test {trial} of {trials} …", { trial, trials })
        : lab.tr("{count} states, {depth} steps deep …", { count: states.toLocaleString("en"), depth }) });
      this.searching = true;
      this.checkedTexts = this.laboratory.panel.editor.texts;
      this.check.textContent = lab.tr("Stop");
      this.show({ headline: lab.tr("Searching …") });
      try {
        const unread = { ruling: "not judged", headline: lab.tr("Nothing was checked: your rule has an error.") };
        this.show(await this.putInForce() ? await this.laboratory.search(bound, this.fromHere.checked, tell) : unread);
      } catch (error) { this.show({ ruling: "stopped", headline: error.message || lab.tr("The search was stopped, so it proves nothing.") }); }
      this.searching = false;
      this.check.textContent = lab.tr("Check every schedule");
    }

    // The reader takes the verdict to be about all that they have typed, also if it has not been replayed yet.
    async putInForce() {
      const { laboratory, checkedTexts } = this;
      await laboratory.turn; // a replay may be under way
      if (!areSame(laboratory.edits, checkedTexts)) await laboratory.edit(checkedTexts);
      return areSame(laboratory.edits, checkedTexts);
    }

    show(finding = {}) {
      this.finding = finding;
      this.render();
    }

    // A verdict is withdrawn for as long as the editor has other code than was checked.
    render() {
      const isOld = this.finding.ruling && !areSame(this.checkedTexts, this.laboratory.panel.editor.texts);
      const shown = isOld ? WITHDRAWN : this.finding, { ruling = "", headline = "", details = [] } = shown;
      if (shown === this.shown) return; // a screen reader would read it again
      this.shown = shown;
      // An edited rule is checked within bounds of its own, which the verdict names.
      const ownBounds = Object.keys(this.laboratory.edits).length > 0 && !this.fromHere.checked;
      this.bound.style.display = ownBounds ? "none" : "";
      this.verdict.dataset.ruling = ruling;
      this.verdict.replaceChildren(lab.element("strong", "", `${SIGNS[ruling] || ""} ${headline}`.trim()), ...(ownBounds ? details : [details.join(" ")]).map((text) => lab.element("p", "", text)));
    }
  }

  function areSame(texts, others) {
    return Object.keys({ ...texts, ...others }).every((rule) => texts[rule] === others[rule]);
  }

  function labelled(field, words) {
    const label = lab.element("label", "", ` ${words}`);
    label.prepend(field);
    return label;
  }

  lab.Schedules = Schedules;
})(window.ConsensusLab = window.ConsensusLab || {});
