// Slides: a page in parts that each fit the window, for a lecture. Page Up and Page Down move, Escape ends.
(function (lab) {
  "use strict";

  const BAR = 40; // the height of the buttons below a slide
  const LARGEST = 1.6; // text is enlarged up to this factor
  let article, bar, slides = [], at = 0;

  const isHeading = (element) => element.matches("h1, h2, h3");
  const isFigure = (element) => element.matches("figure, .home");
  const room = () => innerHeight - BAR - 1;

  // A slide begins at each heading, and where the window is full. A figure stands alone. A slide that goes on with
  // a section shows its heading again.
  function gather() {
    const found = [];
    let top = 0, heading;
    for (const element of [...article.children].filter((each) => each.getClientRects().length)) {
      const last = found.at(-1), box = element.getBoundingClientRect();
      const isFull = (box.bottom - top) * zoomFor(0) > room() - 100;
      const begins = !last || (!last.every(isHeading) && (isHeading(element) || isFigure(element) || last.some(isFigure) || isFull));
      if (begins) { found.push(heading && !isHeading(element) ? [heading] : []); top = box.top; }
      if (isHeading(element)) heading = element;
      found.at(-1).push(element);
    }
    return found;
  }

  // Text is as large as the width allows, up to a limit. What is too high for the window is made smaller.
  function zoomFor(height) {
    return Math.min(LARGEST, Math.max(1, innerWidth / 900), room() / height);
  }

  // A figure changes its height when it loads and when it is taken over, and so does an answer that is opened.
  function fit() {
    if (!slides.length) return;
    article.style.zoom = 1;
    article.style.zoom = zoomFor(article.getBoundingClientRect().height);
    for (let tries = 0; tries < 20 && article.getBoundingClientRect().height > room(); tries++) article.style.zoom *= 0.97;
  }
  const sizes = new ResizeObserver(() => requestAnimationFrame(fit));

  function show(next) {
    at = Math.min(Math.max(next, 0), slides.length - 1);
    for (const element of slides.flat()) element.classList.toggle("slide-hidden", !slides[at].includes(element));
    bar.querySelector("output").textContent = `${at + 1} / ${slides.length}`;
    fit();
    scrollTo(0, 0);
  }

  function begin() {
    article = document.querySelector(".md-content__inner");
    document.body.classList.add("slides");
    slides = gather();
    bar = lab.element("div", "slide-bar");
    bar.append(button(lab.tr("Previous slide"), () => show(at - 1)), lab.element("output", ""));
    bar.append(button(lab.tr("Next slide"), () => show(at + 1)), button(lab.tr("End the slides"), end));
    document.body.append(bar);
    sizes.observe(article);
    show(0);
  }

  function button(words, onclick) {
    return Object.assign(lab.element("button", "", words), { type: "button", onclick });
  }

  function end() {
    const shown = slides[at].at(-1);
    for (const element of slides.splice(0).flat()) element.classList.remove("slide-hidden");
    sizes.disconnect();
    bar.remove();
    article.style.zoom = "";
    document.body.classList.remove("slides");
    shown.scrollIntoView({ block: "center" });
  }

  document.addEventListener("keydown", (event) => {
    if (!slides.length) return;
    const step = { PageDown: 1, PageUp: -1 }[event.key];
    if (event.key === "Escape") end();
    if (step) { event.preventDefault(); show(at + step); }
  });

  addEventListener("resize", fit);
  document.addEventListener("click", ({ target }) => { if (target.closest?.(".course-slides") && !slides.length) begin(); });
})(window.ConsensusLab = window.ConsensusLab || {});
