// The speaker's view of a lecture: the lecture's own page in a second window, with "?speaker" in its address. Beside the
// slide it shows the next click, the notes, and the clock against the plan.
//
// The two windows tell each other their place with postMessage, which is the only way that also works between files.
// The speaker's window calls in every second, so the hall's window finds it again after a reload.
(function (lab) {
  "use strict";

  /** @typedef {{ minutes: number, clicks: object[], poll: object | null }} Slide */
  /** @typedef {{ at: number, click: number, prepared: object | null, showsDetails: boolean }} Place What both windows show. */
  /** @typedef {{ picture: string, caption: string, note: string }} Copy What a live what-if shows in the hall. */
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
   * @param {HTMLElement} hall @param {HTMLElement} stage @param {(into: HTMLElement) => void} drawNext */
  function view(hall, stage, drawNext) {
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

    /** @param {Slide[]} slides @param {number} at */
    function show(slides, at) {
      const slide = slides[at], until = (/** @type {number} */ end) => slides.slice(0, end).reduce((sum, each) => sum + each.minutes, 0);
      [first, last, total] = [until(at), until(at + 1), until(slides.length)];
      // Both pictures are laid out for a projector of 1280x720, and then scaled to their share of this window.
      hall.style.setProperty("--speaker-scale", String(Math.min((innerWidth * 0.56) / 1280, (innerHeight * 0.5) / 720)));
      drawNext(coming);
      if (noted !== at) notes.replaceChildren(...notesOf(at, slide));
      noted = at;
      tick();
    }

    hall.classList.add("speaker");
    hall.addEventListener("close", () => close());
    stage.ariaLive = "off";
    coming.inert = true;
    next.append(lab.element("p", "", lab.tr("The next click")), coming);
    clock.append(time, plan, lab.action("", lab.tr("Restart the clock"), () => { watch.restart(); tick(); }));
    setInterval(tick, 1000);
    return { show, parts: [next, notes, clock] };
  }

  /** The other window's messages lead to these calls: `follow` shows its place, `obey` carries out a command of the speaker's
   * in the hall, and `showCopy` shows the hall's live what-if to the speaker. `sendCopy` asks for such a copy.
   * @param {{ start: HTMLElement, hall: HTMLElement, stage: HTMLElement, drawNext: (into: HTMLElement) => void,
   *   follow: (place: Place) => void, obey: (command: string) => void, sendCopy: () => void, showCopy: (copy: Copy) => void }} slides */
  function speaker({ start, hall, stage, drawNext, follow, obey, sendCopy, showCopy }) {
    const lecture = start.dataset.file, warning = lab.element("p", "speaker-blocked");
    /** @type {Window | null} */
    let other = isHere ? opener : null;
    /** @type {Place | null} */
    let place = null;

    /** @param {object} message */
    function send(message) { other?.postMessage({ lecture, ...message }, "*"); }

    function tell() { send({ place }); }

    /** The clicker's keys may go to either window, so both are blanked together.
     * @param {boolean} isBlank */
    function blank(isBlank) {
      hall.classList.toggle("hall-blank", isBlank);
      send({ isBlank });
    }

    function openView() {
      if (isHere) return;
      if (other && !other.closed) { other.focus(); return; }
      other = open(`${location.pathname.split("/").at(-1)}?speaker${location.hash}`, "", "popup,width=1100,height=700");
      warning.textContent = other ? "" : lab.tr("The browser has blocked the speaker's window. Allow pop-ups for this page, and press s again.");
    }

    addEventListener("message", ({ data, source, origin }) => {
      const sender = /** @type {Window | null} */ (source);
      if (!sender || data?.lecture !== lecture || !(isHere ? sender === opener : sender.opener === window)) return;
      const isNew = other !== sender || data.isNew;
      other = sender;
      // A copy's picture is markup, so it counts only if it comes from this site. Any page could have opened this window.
      const isFromThisSite = origin === location.origin && origin !== "null";
      if (data.place) follow(data.place);
      else if ("isBlank" in data) hall.classList.toggle("hall-blank", Boolean(data.isBlank));
      else if (data.command && !isHere) obey(data.command);
      else if (data.copy && isHere) showCopy({ ...data.copy, picture: isFromThisSite ? data.copy.picture : "" });
      else if (isNew && !isHere && hall.hasAttribute("open")) {
        tell();
        sendCopy();
      }
    });
    if (isHere) setInterval(() => send({}), 1000);

    const button = Object.assign(lab.action("", lab.tr("Speaker's view (s)"), openView), { hidden: isHere });
    const beside = isHere ? view(hall, stage, drawNext) : null;
    warning.role = "alert";
    /** @param {Slide[]} slides @param {Place} shown */
    function show(slides, shown) {
      place = shown;
      warning.textContent = "";
      beside?.show(slides, shown.at);
    }
    return {
      isHere, button, tell, blank, show, open: openView, parts: beside?.parts ?? [warning],
      reachesHall: () => !isHere || Boolean(other && !other.closed),
      greet: () => send({ isNew: true }),
      command: (/** @type {string} */ command) => send({ command }),
      sendCopy: (/** @type {Copy} */ copy) => send({ copy }),
      warn: (/** @type {string} */ sentence) => { warning.textContent = sentence; },
    };
  }

  lab.speaker = speaker;
})(window.ConsensusLab = window.ConsensusLab || {});
