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

// Slides: one section of a page at a time, for a lecture. Page Up and Page Down move, Escape ends.
(function () {
  "use strict";

  let sections = [], at = 0;

  function gather() {
    const article = document.querySelector(".md-content__inner");
    for (const element of article.children) {
      const title = element.matches("h1, h2"), last = sections.at(-1);
      // Links may stand before the page's title. They belong to the first slide.
      if (!last || (title && last.some((other) => other.matches("h1, h2")))) sections.push([]);
      sections.at(-1).push(element);
    }
  }

  function show(next) {
    if (!sections.length) gather();
    at = Math.min(Math.max(next, 0), sections.length - 1);
    sections.forEach((section, index) => section.forEach((element) => element.classList.toggle("slide-hidden", index !== at)));
    document.body.classList.add("slides");
    scrollTo(0, 0);
  }

  function end() {
    document.body.classList.remove("slides");
    for (const element of document.querySelectorAll(".slide-hidden")) element.classList.remove("slide-hidden");
  }

  document.addEventListener("keydown", (event) => {
    if (!document.body.classList.contains("slides")) return;
    const step = { PageDown: 1, PageUp: -1 }[event.key];
    if (event.key === "Escape") end();
    if (step) { event.preventDefault(); show(at + step); }
  });

  document.addEventListener("click", ({ target }) => { if (target.closest && target.closest(".course-slides")) show(0); });
})();
