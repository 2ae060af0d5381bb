// The reader's own progress: pages that are ticked stay ticked in this browser, and have a mark in the navigation.
(function () {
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

  document.addEventListener("change", ({ target }) => {
    const page = target.dataset && target.dataset.page;
    if (!page) return;
    const pages = done();
    if (target.checked) pages.add(page); else pages.delete(page);
    localStorage.setItem(KEY, JSON.stringify([...pages]));
    mark();
  });

  document.addEventListener("DOMContentLoaded", () => {
    for (const box of document.querySelectorAll("input[data-page]")) box.checked = done().has(box.dataset.page);
    mark();
  });
})();
