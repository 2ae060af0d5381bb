// Only the local server adds this script to a page. It reloads the page when a source has changed, and it fills in the
// figures that were not ready when the page was sent.
(function () {
  "use strict";

  const script = /** @type {HTMLScriptElement} */ (document.currentScript);
  const VERSION = new URL("version", script.src);
  const shownVersion = script.dataset.version;
  const BETWEEN_CHECKS = 500; // milliseconds
  const BETWEEN_FETCHES = 1500;

  /** @param {number} milliseconds */
  function pause(milliseconds) {
    return new Promise((resolve) => setTimeout(resolve, milliseconds));
  }

  /**
   * Returns the text at an address, or null if the server has been stopped.
   * @param {URL | string} address
   */
  async function textAt(address) {
    try {
      const response = await fetch(address, { cache: "no-store" });
      return response.ok ? await response.text() : null;
    } catch {
      return null;
    }
  }

  async function followEdits() {
    for (;;) {
      await pause(BETWEEN_CHECKS);
      if (document.hidden) continue;
      const version = await textAt(VERSION);
      if (version === null) await pause(10 * BETWEEN_CHECKS);
      else if (version !== shownVersion) return location.reload();
    }
  }

  /**
   * Returns the nodes of each figure of a page. The server puts them between two comments.
   * @param {Document} page
   */
  function figuresOf(page) {
    const figures = [];
    const comments = page.createNodeIterator(page.body, NodeFilter.SHOW_COMMENT);
    for (let comment = comments.nextNode(); comment; comment = comments.nextNode()) {
      if (comment.nodeValue !== "figure") continue;
      const nodes = [];
      for (let node = comment.nextSibling; node && node.nodeValue !== "/figure"; node = node.nextSibling) nodes.push(node);
      figures.push(nodes);
    }
    return figures;
  }

  /** @param {Node[]} nodes */
  function placeholderAmong(nodes) {
    return nodes.filter((node) => node instanceof Element).find((element) => element.matches(".figure-awaited"));
  }

  // A translated page needs the words of its new figures before they start.
  async function loadWordsAgain() {
    const loaded = document.querySelector('script[src="words.js"]');
    if (!loaded) return;
    const again = Object.assign(document.createElement("script"), { src: `words.js?at=${Date.now()}` });
    await new Promise((resolve) => {
      again.addEventListener("load", resolve);
      again.addEventListener("error", resolve);
      document.head.append(again);
    });
    again.remove();
  }

  /** @param {Document} newer the same page, with more of its figures */
  async function takeFiguresFrom(newer) {
    const arrived = figuresOf(newer);
    await loadWordsAgain();
    figuresOf(document).forEach((nodes, index) => {
      if (!placeholderAmong(arrived[index])) placeholderAmong(nodes)?.replaceWith(...arrived[index]);
    });
  }

  function linkedId() {
    return decodeURIComponent(location.hash.slice(1));
  }

  function lacksLinkedFigure() {
    const id = linkedId();
    return /^(story|title|dial)-/.test(id) && !document.getElementById(id)?.matches(":not(.figure-awaited)");
  }

  async function awaitFigures() {
    let awaitsLinkedFigure = lacksLinkedFigure();
    while (document.querySelector(".figure-awaited")) {
      await pause(BETWEEN_FETCHES);
      const html = await textAt(location.pathname);
      if (!html?.includes(`data-version="${shownVersion}"`)) continue; // After an edit, `followEdits` reloads the page.
      await takeFiguresFrom(new DOMParser().parseFromString(html, "text/html"));
      if (!awaitsLinkedFigure || lacksLinkedFigure()) continue;
      awaitsLinkedFigure = false;
      document.getElementById(linkedId())?.scrollIntoView({ behavior: "instant" });
      ConsensusLab.openStep(); // It found no figure when the page was loaded.
    }
  }

  // "Keep offline" has to wait for a complete build. A page that only explains a mistake has none of our other scripts.
  if (typeof ConsensusLab !== "undefined") ConsensusLab.isBuiltOnDemand = true;

  // A page from the offline copy does not have this script, so reloading always gets the newest version.
  followEdits();
  awaitFigures();
})();
