// The verdict on a reader's repair: whether the story's harm is gone when its faults happen again under their rules.
// Python judges that run (consensus_lab/site/browser/repair.py).
(function (lab) {
  "use strict";

  /** @type {Record<string, string>} */
  const SIGNS = { gone: "✓", remains: "✗", open: "?" };

  /** @typedef {{ ruling: string, headline: string, details: string[] }} Verdict */

  class Repair {
    /** @param {any} laboratory */
    constructor(laboratory) {
      this.laboratory = laboratory;
      this.box = lab.element("div", "lab-repair-verdict");
      this.box.setAttribute("role", "status");
      this.box.hidden = true;
      this.storyShowsHarm = false;
      /** @type {Verdict | null} */
      this.verdict = null;
      /** @type {object | null} The round and the step at which the reader's rules first make a difference. */
      this.firstDifference = null;
      /** @type {Verdict | boolean | undefined} */
      this.shown = undefined;
    }

    /** @param {{ harm?: boolean, verdict?: Verdict, differs?: object }} answer Python's answer to "open". */
    take(answer) {
      this.storyShowsHarm = Boolean(answer.harm);
      this.verdict = answer.verdict ?? null;
      this.firstDifference = answer.differs ?? null;
    }

    // The verdict is only about the judged run. Beside any other, a button offers to make that run.
    // Neither is shown while the editor has other code than the runs.
    show() {
      const { branch, edits, panel } = this.laboratory;
      const hasEdits = Object.keys(edits).length > 0;
      const offersRun = this.storyShowsHarm && hasEdits && !branch.isStory;
      const wanted = !panel.editor.hasDrafts && ((branch.isStory && this.verdict) || offersRun);
      if (wanted === this.shown) return; // a screen reader would read it again
      this.shown = wanted;
      this.box.hidden = !wanted;
      if (typeof wanted === "object") this.showVerdict(wanted);
      else this.showOffer();
    }

    /** @param {Verdict} verdict */
    showVerdict({ ruling, headline, details }) {
      this.box.dataset.ruling = ruling;
      const title = lab.element("strong", "", `${SIGNS[ruling]} ${headline}`);
      const [finding, ...limits] = details;
      this.box.replaceChildren(title, lab.element("p", "", finding));
      if (limits.length > 0) {
        const list = lab.element("ul");
        list.append(...limits.map((limit) => lab.element("li", "", limit)));
        this.box.append(list);
      }
      if (!this.firstDifference) return;
      this.box.append(lab.action("lab-difference", lab.tr("Play from where your rule first makes a difference"), () => this.playDifference()));
    }

    showOffer() {
      const { laboratory } = this;
      const repeatStory = () => laboratory.trying(() => laboratory.open({}, laboratory.edits, null));
      delete this.box.dataset.ruling;
      this.box.replaceChildren(lab.action("lab-repeat", lab.tr("Replay the story's faults"), repeatStory));
    }

    playDifference() {
      const { laboratory } = this;
      laboratory.put(laboratory.on, this.firstDifference);
      // Not `play`, which would start from the beginning while Python is still sending the pictures of that place.
      laboratory.player.endless = false;
      laboratory.player.tick();
    }
  }

  lab.Repair = Repair;
})(window.ConsensusLab);
