// Gives the keys that a chapter mentions ("Press →") to the figure that is in view, so that they work without a click.
//
// An element takes part by listing its keys in an attribute, such as data-page-keys="ArrowLeft ArrowRight". It then gets
// a "page-key" event whose `detail` is the name of the key. While it has the focus and is in view, it gets no such
// event, because the ordinary "keydown" reaches it. Never list a key that scrolls the page up or down.
(function () {
  "use strict";

  const FIGURE = "[data-page-keys]";
  const NEEDS_ITS_KEYS = "input, textarea, select, [contenteditable], code-editor, [role=tablist], [role=menu], .md-search";
  const ENOUGH_IN_VIEW = 1 / 3;

  /**
   * Returns how much of a figure is in view, from 0 to 1. A figure that fills the window counts as wholly in view.
   * @param {Element} figure
   */
  function shareInView(figure) {
    const box = figure.getBoundingClientRect();
    const windowTop = Math.max(document.querySelector(".md-header")?.getBoundingClientRect().bottom ?? 0, 0);
    const top = Math.max(box.top, windowTop);
    const bottom = Math.min(box.bottom, innerHeight);
    if (bottom <= top) return 0;
    // The figure may be inside a closed fold, or behind the search results or a lesson's editor.
    const inFront = document.elementFromPoint((box.left + box.right) / 2, (top + bottom) / 2);
    if (!figure.contains(inFront)) return 0;
    return (bottom - top) / Math.min(box.height, innerHeight - windowTop);
  }

  /** Returns the figure of which the most is in view. Of two that are wholly in view, that is the upper one. */
  function figureInView() {
    let best = null;
    let bestShare = ENOUGH_IN_VIEW;
    for (const figure of document.querySelectorAll(FIGURE)) {
      const share = shareInView(figure);
      if (share > bestShare) {
        best = figure;
        bestShare = share;
      }
    }
    return best;
  }

  /**
   * Whether the left and right arrows would scroll something: a wide listing that has the focus, or a zoomed page.
   * @param {Element} focused
   */
  function scrollsSideways(focused) {
    if ((visualViewport?.scale ?? 1) > 1) return true;
    const page = document.documentElement;
    for (let box = focused; box.parentElement; box = box.parentElement) {
      const mayScroll = ["auto", "scroll"].includes(getComputedStyle(box).overflowX);
      if (mayScroll && box.scrollWidth > box.clientWidth + 1) return true;
    }
    return page.scrollWidth > page.clientWidth + 1;
  }

  /**
   * @param {KeyboardEvent} event
   * @param {Element} focused
   */
  function isMeantForSomethingElse(event, focused) {
    if (event.altKey || event.ctrlKey || event.metaKey || event.shiftKey || event.isComposing) return true;
    if (document.querySelector("dialog:modal")) return true;
    const focusedFigure = focused.closest(FIGURE);
    if (focusedFigure && shareInView(focusedFigure) > ENOUGH_IN_VIEW) return true;
    // A figure keeps the focus when the reader scrolls on to the next one, even if it is on the figure's slider.
    if (focusedFigure && focused.matches("[type=range]")) return false;
    if (focused.closest(NEEDS_ITS_KEYS)) return true;
    return event.key.startsWith("Arrow") && scrollsSideways(focused);
  }

  /** @param {KeyboardEvent} event */
  function passToFigureInView(event) {
    if (!(event.target instanceof Element) || isMeantForSomethingElse(event, event.target)) return;
    const figure = figureInView();
    const keys = figure?.getAttribute("data-page-keys")?.split(" ") ?? [];
    if (!figure || !keys.includes(event.key)) return;
    event.preventDefault();
    event.stopPropagation();
    figure.dispatchEvent(new CustomEvent("page-key", { detail: event.key }));
  }

  // This listener comes before that of a figure which still has the focus, although it is out of view.
  document.addEventListener("keydown", passToFigureInView, { capture: true });
})();
