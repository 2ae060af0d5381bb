// The what-ifs that a lecture has prepared for a slide: their buttons, and the way through their rounds. The data comes
// from consensus_lab/site/lectures.py. It has the pictures of all rounds, so a click needs no Python, and it has no answers.
(function (lab) {
  "use strict";

  /** @typedef {{ question: string, at: number, actions: string[], rounds: object[] }} WhatIf It begins in the story's round `at`. */
  /** @typedef {{ index?: number, question?: object }} Click */
  /** @typedef {{ what_ifs: WhatIf[], clicks: Click[], runs: { places: number[] }[] }} Slide */
  /** @typedef {{ index: number, round: number }} Place A slide's what-if, and one of its rounds. Round 0 is still the story's. */

  const MOST_WITH_KEYS = 9;

  /** The story's round that a click of a slide shows. @param {Slide} slide @param {number} click */
  function roundInSight({ runs, clicks }, click) {
    return runs[0].places[clicks[click].index ?? 0];
  }

  /** A what-if's question may give away the answer to one that the story asks before that what-if begins.
   * @param {Slide} slide @param {number} click @param {WhatIf} whatIf */
  function followsOpenQuestion(slide, click, whatIf) {
    return slide.clicks.some((each, later) => later >= click && each.question && roundInSight(slide, later) < whatIf.at);
  }

  /** The place at which a what-if starts. From another round than its own, the class first sees where it leaves the story.
   * @param {Slide} slide @param {number} click @param {number} index @returns {Place} */
  function firstPlace(slide, click, index) {
    return { index, round: slide.what_ifs[index].at === roundInSight(slide, click) ? 1 : 0 };
  }

  /** The nearest place that a slide has, or null if it lacks that what-if. An address or another window may name any.
   * @param {Slide} slide @param {Place | null | undefined} wanted @returns {Place | null} */
  function nearestPlace(slide, wanted) {
    const index = Number(wanted?.index);
    const whatIf = slide.what_ifs[index];
    if (!wanted || !whatIf) return null;
    return { index, round: Math.min(Math.max(Math.trunc(wanted.round) || 0, 0), whatIf.rounds.length - 1) };
  }

  /** A what-if in the form of a slide's run, with its question as the title. @param {WhatIf} whatIf */
  function asRun({ question, rounds }) {
    return { title: question, deck: { rounds }, places: [...rounds.keys()], isWhatIf: true };
  }

  /** A button for each what-if of a slide. Those of the round in sight stand out, or else the one that is `playing`.
   * @param {Slide} slide @param {number} click @param {Place | null} playing @param {(index: number) => void} start */
  function buttons(slide, click, playing, start) {
    const group = Object.assign(lab.element("div", "slide-what-ifs"), { role: "group", ariaLabel: lab.tr("What if …?") });
    slide.what_ifs.forEach((whatIf, index) => {
      const isPlaying = playing?.index === index;
      const isWithheld = !isPlaying && followsOpenQuestion(slide, click, whatIf);
      const words = isWithheld ? lab.tr("What if …? (from round {number})", { number: whatIf.at }) : whatIf.question;
      const button = lab.action("", "", () => start(index));
      if (index < MOST_WITH_KEYS) {
        button.ariaKeyShortcuts = String(index + 1);
        button.append(lab.element("b", "", String(index + 1)));
      }
      button.append(lab.element("span", "", words));
      button.ariaCurrent = String(isPlaying);
      button.classList.toggle("slide-due", !playing && whatIf.at === roundInSight(slide, click));
      group.append(button);
    });
    return group;
  }

  lab.whatIfs = { asRun, buttons, firstPlace, nearestPlace };
})(window.ConsensusLab = window.ConsensusLab || {});
