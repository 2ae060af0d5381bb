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
    for (const block of document.querySelectorAll(".highlight.language-text")) {
      // Wrapping would tear trees and arrows apart. Columns are kept, too, if they are still legible after shrinking.
      const text = block.querySelector("code").textContent;
      const columns = Math.max(...text.split("\n").map((line) => line.replace(/[\u3000-\u9fff\uff00-\uffef]/g, "  ").length));
      const drawn = /^\/.*\n {2}|---[>+]|_{5}|\.{8}|<- {2}/.test(text) || (columns <= 68 && /├|^\S+ {6,}\S/.test(text));
      block.classList.toggle("text-drawing", drawn);
      block.style.setProperty("--columns", columns);
      for (const line of block.querySelectorAll("code > span[id]")) {
        const option = /^ {2}-.{1,30}? {2,}/.exec(line.textContent); // in a command's help, the description stays in its column
        if (option) line.style.setProperty("--indent", option[0].length);
      }
    }
    const article = document.querySelector(".md-content");
    // The theme adds its own parts later, and takes the tabindex from code that fits for the moment. What a figure changes needs no repair.
    const others = ({ target }) => !target.closest("trace-player");
    if (article) new MutationObserver((changes) => { if (changes.some(others)) repair(); }).observe(article, { childList: true, subtree: true, attributeFilter: ["tabindex"] });
  });
})(window.ConsensusLab);
