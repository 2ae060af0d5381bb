// "Check every schedule": the faults that a search may add, and its verdict with all that the verdict rests on.
(function (lab) {
  "use strict";

  const SIGNS = { proved: "✓", falsified: "✗" };
  const OTHER_CODE = { headline: lab.tr("The code has changed since it was checked. Check it again.") };
  const OTHER_QUESTION = { headline: lab.tr("The last check was about other settings, other bounds or another moment. Check again.") };

  class Schedules {
    constructor(laboratory, kinds) {
      this.laboratory = laboratory;
      this.counts = kinds.map(({ name, count, most }) => Object.assign(lab.element("input", `lab-${name}`), { name, type: "number", min: 0, max: most, value: count }));
      this.fromHere = Object.assign(lab.element("input"), { type: "checkbox" });
      this.check = lab.action("lab-check", lab.tr("Check every schedule"), () => this.search());
      this.verdict = lab.element("div", "lab-verdict");
      this.verdict.setAttribute("role", "status");
      for (const field of [this.fromHere, ...this.counts]) field.addEventListener("input", () => this.render());
      const start = lab.element("div", "lab-row"), bound = this.bound = lab.element("div", "lab-row");
      start.append(this.check, labelled(this.fromHere, lab.tr("from here on")));
      bound.append(lab.tr("With at most:"), ...kinds.map(({ words }, index) => labelled(this.counts[index], words)));
      this.box = lab.element("div", "lab-schedules");
      this.box.append(start, bound, this.verdict);
      this.finding = {};
    }

    async search() {
      if (this.searching) return lab.python.end(lab.tr("The search was stopped, so it proves nothing."));
      for (const field of this.counts) field.value = Math.min(Math.max(Math.round(field.value) || 0, 0), field.max);
      const bound = Object.fromEntries(this.counts.map((field) => [field.name, Number(field.value)]));
      const tell = ({ states, depth, trial, trials }) => this.show({ headline: trial
        ? lab.tr("Test {trial} of {trials} …", { trial, trials })
        : lab.tr("{count} states, {depth} steps deep …", { count: states.toLocaleString("en"), depth }) });
      this.searching = true;
      this.checked = this.subject;
      this.check.textContent = lab.tr("Stop");
      this.show({ headline: lab.tr("Searching …") });
      try {
        const unread = { ruling: "not judged", headline: lab.tr("Nothing was checked: your rule has an error.") };
        this.show(await this.putInForce() ? await this.ask(bound, tell) : unread);
      } catch (error) { this.show({ ruling: "stopped", headline: error.message || lab.tr("The search was stopped, so it proves nothing.") }); }
      this.searching = false;
      this.check.textContent = lab.tr("Check every schedule");
    }

    // All that a search would judge now. Another protocol needs no entry, because it gets a new Schedules.
    get subject() {
      const { panel, branch, player } = this.laboratory, { origin, taken } = branch.saved;
      const bounds = [this.fromHere.checked, ...this.counts.map((field) => Number(field.value))];
      // A counterexample names the invariants that were checked, but has the same nodes and variants.
      const start = [{ ...origin, claims: undefined }, this.fromHere.checked && taken.slice(0, player.position)];
      return { texts: panel.editor.texts, bounds: JSON.stringify(bounds), start: JSON.stringify(start) };
    }

    // Why the verdict is not about what the reader sees now, or null if it is. Its own counterexample is a part of it.
    get whyWithdrawn() {
      const { checked, subject } = this;
      if (!areSame(checked.texts, subject.texts)) return OTHER_CODE;
      const isSameStart = checked.start === subject.start || checked.counterexample === this.laboratory.branch;
      return isSameStart && checked.bounds === subject.bounds ? null : OTHER_QUESTION;
    }

    async ask(bound, tell) {
      const { laboratory } = this;
      this.checked.start = this.subject.start; // new rules may have changed the run
      const answer = await laboratory.search(bound, this.fromHere.checked, tell);
      if (answer.data) this.checked.counterexample = laboratory.branch;
      return answer;
    }

    // The reader takes the verdict to be about all that they have typed, also if it has not been replayed yet.
    async putInForce() {
      const { laboratory } = this, checkedTexts = this.checked.texts;
      await laboratory.turn; // a replay may be under way
      if (!areSame(laboratory.edits, checkedTexts)) await laboratory.edit(checkedTexts);
      return areSame(laboratory.edits, checkedTexts);
    }

    show(finding = {}) {
      this.finding = finding;
      this.render();
    }

    // A verdict is withdrawn for as long as anything that it has judged is different.
    render() {
      const shown = (this.finding.ruling && this.whyWithdrawn) || this.finding, { ruling = "", headline = "", details = [] } = shown;
      // An edited rule is checked within bounds of its own, which the verdict names.
      const ownBounds = Object.keys(this.laboratory.edits).length > 0 && !this.fromHere.checked;
      this.bound.style.display = ownBounds ? "none" : "";
      if (shown === this.shown) return; // a screen reader would read it again
      this.shown = shown;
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
