// The dialog "Earlier versions", for a whole file or for one step's method. Going back keeps the present text among them,
// so it can be undone in the same way.
(function (lab) {
  "use strict";

  const { make, button, dialog, listing } = lab.lesson;

  /** @typedef {{why: string, time: number, exercise?: string, files: Record<string, string>, text: string}} Version */

  /** @param {Version} version */
  function titleOf({ why, exercise, time, files, text }) {
    const isWholeFile = text === files["exercise.py"];
    /** @type {Record<string, string>} */
    const reasons = {
      passed: isWholeFile ? lab.tr("{exercise} passed", { exercise }) : lab.tr("Passed its tests"), // A step shows no class.
      conflict: lab.tr("Written in two tabs at once"),
      damaged: lab.tr("A damaged record"),
      open: lab.tr("Before a file was opened"),
      import: lab.tr("Before an import"),
      imported: lab.tr("From an imported file"),
      draft: lab.tr("An earlier version"),
      reset: lab.tr("Before a reset"),
      back: lab.tr("Before going back"),
      update: lab.tr("Before new exercises were added"),
      erased: lab.tr("Before several lines were replaced"),
    };
    const date = new Date(time).toLocaleString(document.documentElement.lang, { dateStyle: "medium", timeStyle: "short" });
    return `${reasons[why] ?? why} · ${date}`;
  }

  /**
   * Shows the `text` of each version, and lets the reader go back to one.
   * @param {Version[]} earlier @param {(version: Version) => void} restore
   * @param {number} first the index of the version at which the dialog opens
   */
  function chooseVersion(earlier, restore, first = 0) {
    const title = lab.tr("Earlier versions");
    if (!earlier.length) {
      dialog(title, make("p", lab.tr("There are none yet. A version is saved each time your code passes, and before your code is replaced.")));
      return;
    }
    const choice = make("select", { "aria-label": title }, earlier.map((version) => new Option(titleOf(version))));
    const text = listing("");
    const show = () => { text.textContent = earlier[choice.selectedIndex].text; };
    const back = button("work-restore.work-primary", lab.tr("Go back to this version"), () => {
      restore(earlier[choice.selectedIndex]);
      back.closest("dialog").close();
    });
    choice.selectedIndex = first;
    choice.addEventListener("change", show);
    show();
    dialog(title, choice, text, make("div.work-row", back, make("span.work-aside", lab.tr("Your current code is kept in this list."))));
  }

  /**
   * The versions of the whole file. It opens at the last one with which this exercise passed, or else at the newest.
   * @param {any} bench @param {string | null} exercise
   */
  function versions({ work }, exercise = null) {
    /** @type {Version[]} */
    const earlier = work.record.earlier.map((/** @type {Version} */ version) => ({ ...version, text: version.files["exercise.py"] }));
    const passed = earlier.findIndex((version) => version.exercise === exercise);
    chooseVersion(earlier, ({ files }) => work.replace(files, "back"), Math.max(passed, 0));
  }

  Object.assign(lab.lesson, { versions, chooseVersion });
})(window.ConsensusLab);
