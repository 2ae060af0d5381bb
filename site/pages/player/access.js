// Small repairs to the theme for keyboards and screen readers: names for what has none, and code that can be scrolled by key.
(function (lab) {
  "use strict";

  function repair() {
    const search = document.querySelector(".md-search");
    if (search && !search.hasAttribute("aria-label")) search.setAttribute("aria-label", lab.tr("Search"));
    for (const head of document.querySelectorAll(".md-typeset th")) {
      if (!head.textContent.trim()) head.replaceWith(document.createElement("td"));
    }
    document.querySelectorAll(".md-code__nav").forEach((bar, index) => bar.setAttribute("aria-label", `${lab.tr("Code")} ${index + 1}`));
    for (const wide of document.querySelectorAll(".md-typeset :is(pre > code, .md-typeset__scrollwrap, .chart):not([tabindex])")) wide.tabIndex = 0;
  }

  document.addEventListener("DOMContentLoaded", () => {
    repair();
    for (const line of document.querySelectorAll(".highlight code > span[id]")) line.style.setProperty("--indent", /^ */.exec(line.textContent)[0].length); // for code.css
    const article = document.querySelector(".md-content");
    // The theme adds its own parts later. What a figure changes needs no repair.
    const others = ({ target }) => !target.closest("trace-player");
    if (article) new MutationObserver((changes) => { if (changes.some(others)) repair(); }).observe(article, { childList: true, subtree: true });
  });
})(window.ConsensusLab);
