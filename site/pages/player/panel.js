// Around a figure that was taken over. Below the picture: what can be chosen, what happened, and the branches. Beside it,
// or further below in a narrow window: a rule to edit, and the search of every schedule.
(function (lab) {
  "use strict";

  const MARGIN = 16, WIDEST = 1480; // pixels

  class Panel {
    constructor(laboratory, { rules, kinds }) {
      this.laboratory = laboratory;
      this.branches = lab.element("div", "lab-row");
      this.branches.setAttribute("role", "group");
      this.branches.setAttribute("aria-label", lab.tr("Branches"));
      this.status = lab.element("p", "lab-status");
      this.status.setAttribute("role", "status");
      this.editor = new lab.Editor(laboratory, rules);
      this.schedules = new lab.Schedules(laboratory, kinds);
      const below = lab.element("div", "lab-panel"), beside = lab.element("div", "lab-panel lab-side");
      below.append(this.status, laboratory.handles.row, this.branches);
      beside.append(this.editor.box, this.schedules.box);
      laboratory.player.after(below, beside);
      laboratory.figure.classList.add("lab-open", "story-answered"); // the title need hide no answer now
      addEventListener("resize", () => this.widen());
      this.widen();
    }

    // In a narrow window the picture is out of sight when the buttons below it are pressed.
    reveal() { this.laboratory.figure.scrollIntoView({ block: "start" }); }

    // The column of the text has no room for two things side by side, so the figure takes the width of the window.
    widen() {
      const { figure } = this.laboratory, window = document.documentElement.clientWidth;
      const width = Math.min(window - 2 * MARGIN, WIDEST), column = figure.parentElement;
      const left = column.getBoundingClientRect().left + parseFloat(getComputedStyle(column).paddingLeft);
      figure.style.setProperty("--lab-width", `${width}px`);
      figure.style.setProperty("--lab-shift", `${(window - width) / 2 - left}px`);
    }

    tabs() {
      const { laboratory } = this, { branches, on, player } = laboratory;
      this.branches.replaceChildren(...branches.map((branch, index) => {
        const tab = lab.action("lab-branch", branch.name, () => { laboratory.put(index, null); this.say(""); });
        tab.setAttribute("aria-pressed", index === on);
        return tab;
      }), lab.action("lab-link", lab.tr("Copy a link to this run"), () => laboratory.trying(() => this.copy())), lab.action("lab-leave", lab.tr("Back to the story"), () => this.leave()));
      player.dataset.branches = branches.length;
    }

    // Without the run that a link may have put into the address.
    leave() {
      history.replaceState(null, "", `${location.pathname}#${this.laboratory.figure.id}`);
      location.reload();
    }

    async copy() {
      const link = await lab.linkTo(this.laboratory);
      try { await navigator.clipboard.writeText(link); this.say(lab.tr("The link is copied.")); }
      catch { history.replaceState(null, "", link); this.say(lab.tr("The link stands in the address bar.")); }
    }

    say(text, line) {
      const hint = lab.tr("Click a node or a message to break it. At the end of a run, the next button lets it go on by itself.");
      this.status.textContent = line ? `${lab.tr("Line {number} of your rule", { number: line })}: ${text}` : text || hint;
      this.status.classList.toggle("lab-hint", !text);
      if (line) this.editor.select(line);
    }
  }

  lab.Panel = Panel;
})(window.ConsensusLab = window.ConsensusLab || {});
