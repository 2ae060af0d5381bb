// The board of a figure: the picture of one round or the still of the whole run, its words, and the strip of rounds. Python has drawn the pictures.
(function (lab) {
  "use strict";

  const NARROW = 630; // below this width the letters of the wide picture would be too small
  const MOST_TICKS = 100; // in a longer run, each tick of the strip stands for several rounds
  const COLOURS = /\b(red|blue|green)\b/;

  class Board {
    constructor(player) {
      this.player = player;
      this.field = lab.focusable("tp-board");
      this.strip = lab.element("span", "tp-strip");
      this.strip.setAttribute("aria-hidden", "true");
    }

    get rounds() { return this.player.deck.rounds; }

    get size() { return sizeFor(this.player); }

    // Which of a round's four pictures belongs here: `Rendition` in consensus_lab/board/svg/export.py.
    get rendition() { return { size: this.size, details: Boolean(this.player.showsDetails) }; }

    // The picture of the round in sight, also while the player shows its steps instead.
    get picture() {
      const round = this.rounds[this.player.round];
      return pictureOf(round, this.rendition) ?? closestPicture(round, this.rendition);
    }

    // `onward` says that the round before was in sight.
    show(onward = false) {
      const { round, deck, showsStill, speed } = this.player;
      const wanted = showsStill ? deck.still[this.size] : pictureOf(this.rounds[round], this.rendition);
      const picture = wanted ?? this.picture;
      if (wanted) this.lastRequest = null; else this.requestPicture();
      if (picture !== this.drawn || onward) {
        const before = this.field.firstElementChild;
        this.field.innerHTML = this.drawn = picture;
        const svg = this.field.firstElementChild;
        for (const side of ["width", "height"]) svg.style.setProperty(`--${side}`, `${svg.getAttribute(side)}px`);
        if (showsStill) wireStill(svg, this.player);
        else if (onward) lab.blend(before, svg, Math.max(1, Number(speed?.value ?? 1)));
      }
      // A round that is still to come has no name, because that could give an answer away.
      const share = Math.ceil(this.rounds.length / MOST_TICKS), here = Math.floor(round / share);
      this.strip.replaceChildren(...Array.from({ length: Math.ceil(this.rounds.length / share) }, (_, at) => {
        const broken = this.rounds.slice(at * share, Math.min((at + 1) * share, round + 1)).some((each) => each.alarm);
        return lab.element("i", at > here ? "" : `${at === here ? "tp-here" : "tp-past"}${broken ? " tp-broken" : ""}`);
      }));
      this.strip.style.setProperty("--ticks", this.strip.children.length);
    }

    // A deck from the browser's Python has only the pictures that were asked for, and its `redraw` adds others.
    // A board that is out of sight waits, so that a resize does not keep Python busy with all figures of the page.
    requestPicture() {
      const { player, field, lastRequest } = this;
      const hasFailed = Object.entries(this.request).every(([key, value]) => value === lastRequest?.[key]);
      if (hasFailed || field.hasAttribute("aria-busy")) return;
      field.setAttribute("aria-busy", "true");
      lab.whenNear(player, async () => {
        const { request, rendition } = this;
        this.lastRequest = request;
        if (request.round && !pictureOf(request.round, rendition)) await player.deck.redraw(rendition, player);
        field.removeAttribute("aria-busy");
        if (player.isConnected) player.showNewPicture();
      });
    }

    get request() { return { round: this.rounds[this.player.round], ...this.rendition }; }
  }

  // The parts of a round's one caption: the name of a violation, a lead in bold, and a comment. Python words it for a round
  // with a violation or a stall (consensus_lab/board/svg/caption.py). The details add all that it has left out.
  function captionOf(round, showsDetails) {
    const { sentence, headline = sentence, narration, caption, violation, stall, alarm } = round;
    if (caption && !showsDetails) return caption;
    if (narration && !showsDetails) return { lead: headline, comment: narration };
    const lead = sentence.startsWith(headline) ? headline : sentence;
    const comments = [sentence.slice(lead.length).trim(), narration, ...(showsDetails ? [stall, violation && alarm] : [])];
    return { lead, comment: comments.filter(Boolean).join(" ") };
  }

  // A caption as one paragraph. Its violation has the `tone` of failures, which is not red if a value is.
  function paragraphOf({ violation, lead, comment }, tone) {
    const parts = [
      violation && lab.element("span", `tp-violation tp-on-${tone}`, violation),
      lead && coloured("tp-sentence", lead, "span"),
      comment && coloured("tp-narration", comment, "span"),
    ];
    const paragraph = lab.element("p", "tp-told");
    paragraph.append(...parts.filter(Boolean).flatMap((part, index) => (index ? [" ", part] : [part])));
    return paragraph;
  }

  // A round has no `details` if they are known to add nothing.
  function pictureOf(round, { size, details }) { return ((details && round.details) || round)[size]; }

  // Another picture of the same round stands in while Python draws the right one.
  function closestPicture(round, { size, details }) {
    const otherSize = size === "wide" ? "narrow" : "wide";
    return pictureOf(round, { size, details: !details })
      ?? pictureOf(round, { size: otherSize, details })
      ?? pictureOf(round, { size: otherSize, details: !details });
  }

  // Gives a round the picture of its `redrawn` copy, unless it has that one already.
  function addPicture(round, redrawn, rendition) {
    const pictures = (rendition.details && round.details) || round;
    pictures[rendition.size] ??= pictureOf(redrawn, rendition);
  }

  // A pane that is wider than it is high sets a lower limit, because the tall picture of a phone would shrink even more there.
  function sizeFor(element, width = element.clientWidth) {
    const limit = element instanceof Element && Number(getComputedStyle(element).getPropertyValue("--narrow-below"));
    return width < (limit || NARROW) ? "narrow" : "wide";
  }

  // The value red is red.
  function coloured(className, text, tag = "p") {
    const made = lab.element(tag, className);
    made.append(...text.split(COLOURS).map((part, index) => (index % 2 ? lab.element("span", `tp-${part}`, part) : part)));
    return made;
  }

  // A click on an event of a still opens the board at its round. The keyboard has one stop in the picture, and the arrows
  // up and down move from there through the events.
  function wireStill(svg, player) {
    const all = [...svg.querySelectorAll("[data-round]")];
    const events = all.filter((each) => each.textContent).sort((one, other) => Number(one.dataset.round) - Number(other.dataset.round));
    const open = (event) => { player.goRound(Number(event.dataset.round)); player.focusPicture(); player.board.field.scrollIntoView({ block: "nearest" }); };
    svg.setAttribute("role", "group");
    for (const event of all) event.addEventListener("click", () => open(event));
    events.forEach((event, place) => {
      event.setAttribute("role", "button");
      for (const line of event.querySelectorAll("text")) line.after(" "); // or the visible lines would read as one word, unlike the label
      event.setAttribute("aria-label", [...event.querySelectorAll("text")].map((line) => line.textContent).join(" "));
      event.setAttribute("tabindex", place ? "-1" : "0");
      event.addEventListener("keydown", (pressed) => {
        const move = { ArrowDown: 1, ArrowUp: -1, Enter: 0, " ": 0 }[pressed.key];
        if (move === undefined) return;
        pressed.preventDefault();
        if (move) events[place + move]?.focus(); else open(event);
      });
    });
  }

  // A still and a board differ in height. The page scrolls by as much, so that the buttons stay under the pointer.
  function keepInPlace(button, top) {
    if (top > 0 && top < innerHeight) scrollBy({ top: button.getBoundingClientRect().top - top, behavior: "instant" });
  }

  Object.assign(lab, { Board, addPicture, captionOf, coloured, keepInPlace, paragraphOf, sizeFor });
})(window.ConsensusLab = window.ConsensusLab || {});
