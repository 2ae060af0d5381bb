// The reader's own progress: pages that are ticked stay ticked in this browser, and have a mark in the navigation.
// The course's map shows the points of the lessons that were done here.
(function (lab) {
  "use strict";

  const KEY = "consensus-lab-done";

  function done() {
    try { return new Set(JSON.parse(localStorage.getItem(KEY)) || []); } catch { return new Set(); }
  }

  function mark() {
    const pages = done();
    for (const link of document.querySelectorAll(".md-nav__link[href], .md-tabs__link[href], .md-typeset .course-path a")) {
      const name = link.getAttribute("href").split("/").pop().replace(/\.html.*$/, "");
      link.classList.toggle("course-ticked", pages.has(name));
    }
  }

  function showPoints() {
    for (const old of document.querySelectorAll(".course-points")) old.remove();
    for (const [name, record] of Object.entries(lab.storage.all())) {
      if (!Object.keys(record.marks).length) continue;
      const page = CSS.escape(`lesson-${name.slice(3).replaceAll("_", "-")}.html`);
      for (const place of document.querySelectorAll(`.course-path a[href$="${page}"], [data-lesson="${CSS.escape(name)}"] + span`))
        place.after(lab.element("span", "course-points", lab.storage.pointsIn(record)));
    }
  }

  function tick(pages) {
    try { localStorage.setItem(KEY, JSON.stringify([...pages])); } catch { /* the box stays ticked until the page is left */ }
    mark();
  }

  lab.course = { done, tick };
  for (const type of ["pageshow", "storage", "hashchange"]) addEventListener(type, showPoints);

  document.addEventListener("change", ({ target }) => {
    const page = target.dataset && target.dataset.page;
    if (!page) return;
    const pages = done();
    if (target.checked) pages.add(page); else pages.delete(page);
    tick(pages);
  });

  document.addEventListener("DOMContentLoaded", () => {
    for (const box of document.querySelectorAll("input[data-page]")) box.checked = done().has(box.dataset.page);
    mark();
  });
})(window.ConsensusLab);
