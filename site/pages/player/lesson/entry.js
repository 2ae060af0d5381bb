// "Do it here": while the address ends in #do, the workbench takes the place of a lesson's page. Its scripts are loaded
// only then. #do&code=... has code in it (see share.js), and #do&exercise=2 or #stage-2 opens that exercise.
// The page of a lesson with steps opens the workbench at any address, and its anchors lead into the tab "Handout".
(function (lab) {
  "use strict";

  let opened = null, openedWith = null;
  lab.lesson = {};

  async function open(name, code, isLooking) {
    const scripts = ["lesson/workbench.css", ...(lab.Grader ? [] : ["grader.js"]), "work.bundle.js", "workbench.bundle.js"];
    const [lesson] = await Promise.all([lab.fetchStory(name, `work/${name}.js`), lab.loadEditor(), ...scripts.map(lab.loadScript)]);
    const linked = code ? await lab.lesson.agreedCode(code) : null;
    if (code && !linked) { history.replaceState(null, "", "#do"); openedWith = ""; }
    return new lab.lesson.Workbench(lesson, linked, isLooking);
  }

  async function follow(button) {
    const [wanted, code = "", number] = /^#do(?:&code=(.*)|&exercise=(\d+))?$/.exec(location.hash.replace(/^#stage-/, "#do&exercise=")) ?? [];
    if (!wanted && !("opensAtOnce" in button.dataset)) {
      if (!document.body.classList.contains("working")) return;
      document.body.classList.remove("working");
      document.documentElement.classList.remove("with-workbench");
      return button.focus();
    }
    if (wanted && opened && code !== openedWith) return location.reload(); // a stranger's code shares nothing with one's own
    try {
      if (!opened) openedWith = code;
      document.body.classList.toggle("work-opening", "opensAtOnce" in button.dataset);
      const bench = lab.lesson.bench = await (opened ??= open(button.dataset.lesson, code, !wanted));
      document.body.classList.add("working");
      document.documentElement.classList.add("with-workbench");
      if (number) history.replaceState(null, "", "#do"); // a reload returns to the exercise that the student has reached by then
      const isSearchResult = new URLSearchParams(location.search).has("h"), anchor = !wanted && (location.hash || isSearchResult) ? location.hash.slice(1) : null;
      await bench.appear(bench.lesson.exercises[number - 1], anchor);
    } catch (error) {
      opened = null;
      Object.assign(button.nextElementSibling, { role: "alert", textContent: lab.tr("The editor cannot be opened: {reason}", { reason: error.message }) });
    } finally {
      document.body.classList.remove("work-opening");
    }
  }

  addEventListener("DOMContentLoaded", () => {
    const button = document.querySelector("button[data-lesson]");
    if (!button) return;
    button.addEventListener("click", () => { if (location.hash === "#do") follow(button); else location.hash = "do"; });
    addEventListener("hashchange", () => follow(button));
    follow(button);
  });
})(window.ConsensusLab = window.ConsensusLab || {});
