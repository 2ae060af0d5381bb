// The speaker's view of a lecture: the lecture's own page in a second window, with "?speaker" in its address. Beside the
// slide it shows the next click, the notes, and the clock against the plan.
//
// The two windows tell each other their place with postMessage, which is the only way that also works between files.
// The speaker's window calls in every second, so the hall's window finds it again after a reload.
(function (lab) {
  "use strict";

  /** @typedef {{ minutes: number, clicks: object[], poll: object | null }} Slide */
  /** @typedef {(slide: Slide, click: number, by: number) => number | null} ClickAfter */
  const isHere = new URLSearchParams(location.search).has("speaker");

  /** The time since the view was opened, or since "Restart the clock". A reload keeps it. */
  function stopwatch() {
    let since = Number(history.state?.since) || Date.now();
    return {
      seconds: () => Math.floor((Date.now() - since) / 1000),
      restart() { since = Date.now(); },
      keep() { if (history.state?.since !== since) history.replaceState({ since }, ""); },
    };
  }

  /** @param {number} seconds @param {number} first @param {number} last the minutes that are planned for this slide */
  function againstThePlan(seconds, first, last) {
    const late = Math.floor(seconds / 60 - last), early = Math.floor(first - seconds / 60);
    if (late > 0) return lab.tr("{minutes} min behind", { minutes: late });
    return early > 0 ? lab.tr("{minutes} min ahead", { minutes: early }) : lab.tr("on time");
  }

  /** What the page says below the heading of a slide, without the lines that the slide shows itself.
   * @param {number} at @param {Slide} slide */
  function notesOf(at, slide) {
    const found = [];
    let next = document.querySelectorAll(".lecture ~ h2")[at]?.nextElementSibling;
    if (slide.minutes) next = next?.nextElementSibling ?? null; // the clock has the minutes
    for (; next?.matches("p, ul"); next = next.nextElementSibling) {
      if (next.matches("p") || slide.poll) found.push(next.cloneNode(true));
    }
    return found;
  }

  /** The parts that the speaker sees beside the slide, and how they follow it.
   * @param {HTMLElement} hall @param {HTMLElement} stage @param {(into: HTMLElement, at: number, click: number) => void} draw
   * @param {ClickAfter} clickAfter */
  function view(hall, stage, draw, clickAfter) {
    const coming = lab.element("div", "slide"), next = lab.element("div", "speaker-next");
    const notes = lab.element("div", "speaker-notes"), clock = lab.element("div", "speaker-clock");
    const time = lab.element("time"), plan = lab.element("span"), watch = stopwatch();
    let first = 0, last = 0, total = 0, noted = -1;

    function tick() {
      const seconds = watch.seconds();
      watch.keep();
      time.textContent = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
      const planned = lab.tr("Planned: minutes {first}-{last} of {total}", { first, last, total });
      plan.textContent = total ? `${planned} · ${againstThePlan(seconds, first, last)}` : "";
      clock.classList.toggle("speaker-late", total > 0 && seconds >= (last + 1) * 60);
    }

    /** @param {Slide[]} slides @param {number} at @param {number} click */
    function show(slides, at, click) {
      const slide = slides[at], until = (/** @type {number} */ end) => slides.slice(0, end).reduce((sum, each) => sum + each.minutes, 0);
      [first, last, total] = [until(at), until(at + 1), until(slides.length)];
      // Both pictures are laid out for a projector of 1280x720, and then scaled to their share of this window.
      hall.style.setProperty("--speaker-scale", String(Math.min((innerWidth * 0.56) / 1280, (innerHeight * 0.5) / 720)));
      const nextClick = clickAfter(slide, click, 1);
      if (nextClick !== null) draw(coming, at, nextClick);
      else if (slides[at + 1]) draw(coming, at + 1, 0);
      else coming.replaceChildren(lab.element("div", "slide-card", lab.tr("The end")));
      if (noted !== at) notes.replaceChildren(...notesOf(at, slide));
      noted = at;
      tick();
    }

    hall.classList.add("speaker");
    hall.addEventListener("close", () => close());
    stage.ariaLive = "off";
    next.append(lab.element("p", "", lab.tr("The next click")), coming);
    clock.append(time, plan, lab.action("", lab.tr("Restart the clock"), () => { watch.restart(); tick(); }));
    setInterval(tick, 1000);
    return { show, parts: [next, notes, clock] };
  }

  /** `go` shows a place that the other window has named.
   * @param {{ start: HTMLElement, hall: HTMLElement, stage: HTMLElement, go: (at: number, click: number) => void,
   *   draw: (into: HTMLElement, at: number, click: number) => void, clickAfter: ClickAfter }} slides */
  function speaker({ start, hall, stage, draw, clickAfter, go }) {
    const lecture = start.dataset.file, warning = lab.element("p", "speaker-blocked");
    /** @type {Window | null} */
    let other = isHere ? opener : null;
    let place = [0, 0];

    /** @param {number} at @param {number} click */
    function tell(at, click) { other?.postMessage({ lecture, place: [at, click] }, "*"); }

    /** The clicker's keys may go to either window, so both are blanked together.
     * @param {boolean} isBlank */
    function blank(isBlank) {
      hall.classList.toggle("hall-blank", isBlank);
      other?.postMessage({ lecture, isBlank }, "*");
    }

    function openView() {
      if (isHere) return;
      if (other && !other.closed) { other.focus(); return; }
      other = open(`${location.pathname.split("/").at(-1)}?speaker${location.hash}`, "", "popup,width=1100,height=700");
      warning.textContent = other ? "" : lab.tr("The browser has blocked the speaker's window. Allow pop-ups for this page, and press s again.");
    }

    addEventListener("message", ({ data, source }) => {
      const sender = /** @type {Window | null} */ (source);
      if (!sender || data?.lecture !== lecture || !(isHere ? sender === opener : sender.opener === window)) return;
      const isNew = other !== sender;
      other = sender;
      if (data.place) go(Number(data.place[0]), Number(data.place[1]));
      else if ("isBlank" in data) hall.classList.toggle("hall-blank", Boolean(data.isBlank));
      else if (isNew && hall.hasAttribute("open")) tell(place[0], place[1]);
    });
    if (isHere) setInterval(() => other?.postMessage({ lecture }, "*"), 1000);

    const button = Object.assign(lab.action("", lab.tr("Speaker's view (s)"), openView), { hidden: isHere });
    const beside = isHere ? view(hall, stage, draw, clickAfter) : null;
    warning.role = "alert";
    /** @param {Slide[]} slides @param {number} at @param {number} click */
    function show(slides, at, click) {
      place = [at, click];
      warning.textContent = "";
      beside?.show(slides, at, click);
    }
    return { isHere, button, tell, blank, show, open: openView, parts: beside?.parts ?? [warning] };
  }

  lab.speaker = speaker;
})(window.ConsensusLab = window.ConsensusLab || {});
