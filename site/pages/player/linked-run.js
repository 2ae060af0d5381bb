// Opens the run that a link holds (links.js reads it). Every link runs on today's rules, so an old one may not open as
// it was made. A report above the picture then says what is shown instead and why, and has the text of each edited rule.
(function (lab) {
  "use strict";

  const MOST_ROWS = 12; // a longer rule scrolls in its field

  /**
   * @typedef {object} Run What a link holds.
   * @property {string} story
   * @property {object} edition
   * @property {Record<string, string>} edits The text of each edited rule, by the rule's name.
   * @property {unknown[]} taken The steps.
   * @property {object} [origin]
   * @property {number} [left]
   */

  /**
   * @typedef {object} Trouble
   * @property {string} outcome What the figure shows instead of the link's run.
   * @property {string} reason
   */

  /**
   * @param {any} laboratory
   * @param {Run} run
   */
  async function openLinkedRun(laboratory, run) {
    const hasEdits = Object.keys(run.edits).length > 0;
    let answer;
    try {
      answer = await laboratory.start(run);
    } catch (error) {
      if (hasEdits) await openStoryInstead(laboratory, run, error);
      else laboratory.cannotStart(error, run);
      return;
    }
    showEditor(laboratory, hasEdits);
    if (answer.stopped) {
      const step = { number: answer.data.total + 1, total: run.taken.length, choice: answer.stopped.choice };
      const outcome = lab.tr("The link's run was cut short, because step {number} of {total} could not be taken: {choice}", step);
      report(laboratory, run, answer.made_with, { outcome, reason: answer.stopped.why });
    } else if (hasEdits && answer.made_with) {
      laboratory.note.textContent = sentenceOnRelease(answer.made_with);
    }
  }

  /**
   * The page does this, and not Python, because an edited rule may hang Python until the page ends it.
   * @param {any} laboratory
   * @param {Run} run
   * @param {any} failure The error with which the run did not start.
   */
  async function openStoryInstead(laboratory, run, failure) {
    const { story, edition, origin, left, taken } = run;
    const place = failure.line ? `${lab.tr("Line {number} of your rule", { number: failure.line })}: ` : "";
    const reason = place + failure.message;
    let answer;
    try {
      answer = await laboratory.start({ story, edition });
    } catch {
      report(laboratory, run, null, { outcome: lab.tr("The link could not be opened, so the picture does not show its run."), reason });
      return;
    }
    laboratory.wanted = { origin, left, taken }; // the reader's corrected rule will take the link's steps
    showEditor(laboratory, true);
    const outcome = lab.tr("The link's run could not start, so the board was opened without its edited rules and without its steps.");
    report(laboratory, run, answer.made_with, { outcome, reason });
  }

  /**
   * @param {any} laboratory
   * @param {boolean} unfold
   */
  function showEditor(laboratory, unfold) {
    if (unfold) laboratory.figure.querySelector(".lab-rules").setAttribute("open", "");
    laboratory.panel.editor?.showLinked(Object.keys(laboratory.edits));
  }

  /** @param {string} release */
  function sentenceOnRelease(release) {
    return lab.tr("This link was made with release {release} of the course, but it opens with today's rules.", { release });
  }

  /**
   * Shows the report. It stays until the reader closes it or follows another link.
   * @param {any} laboratory
   * @param {Run} run
   * @param {string | null} release The release that has made the link, unless that is the current one.
   * @param {Trouble} trouble
   */
  function report(laboratory, run, release, { outcome, reason }) {
    const box = lab.element("div", "lab-panel lab-link-report");
    const words = lab.element("div");
    words.setAttribute("role", "alert");
    if (release) words.append(lab.element("p", "", sentenceOnRelease(release)));
    words.append(lab.element("p", "lab-status", outcome), lab.element("p", "lab-reason", lab.tr("Reason: {reason}", { reason })));
    box.append(words);

    for (const [name, text] of Object.entries(run.edits)) box.append(...ruleToCopy(name, text));

    const close = () => {
      box.remove();
      laboratory.player.focusPicture();
    };
    const buttons = lab.element("div", "lab-row");
    buttons.append(lab.action("lab-close-report", lab.tr("Close"), close));
    box.append(buttons);
    laboratory.figure.querySelector(".lab-link-report")?.remove(); // an earlier link may have finished opening since
    laboratory.player.prepend(box);
    laboratory.figure.scrollIntoView({ block: "start" });
  }

  /**
   * @param {string} name
   * @param {string} text
   * @returns {HTMLElement[]}
   */
  function ruleToCopy(name, text) {
    const field = lab.element("textarea", "lab-linked");
    const rows = Math.min(text.split("\n").length + 1, MOST_ROWS); // the extra row leaves room for a scroll bar
    Object.assign(field, { value: text, readOnly: true, rows, ariaLabel: name });
    const result = lab.element("span");
    result.setAttribute("role", "status");

    async function copy() {
      field.focus();
      field.select();
      try {
        await navigator.clipboard.writeText(text);
        result.textContent = lab.tr("Rule copied.");
      } catch { // a page that is served without https has no clipboard
        result.textContent = lab.tr("The rule is selected. Press Ctrl+C or ⌘C to copy it.");
      }
    }

    const head = lab.element("div", "lab-row");
    head.append(lab.element("strong", "", name), lab.action("lab-copy-rule", lab.tr("Copy this rule"), copy), result);
    return [head, field];
  }

  /**
   * Whether the figure shows rules of a link that the reader may still want. The address has their only lasting copy.
   * @param {Element} figure
   */
  function needsLinkInAddress(figure) {
    return figure.querySelector(".lab-linked") !== null;
  }

  Object.assign(lab, { openLinkedRun, needsLinkInAddress });
})(window.ConsensusLab);
