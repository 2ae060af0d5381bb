// Animates the change from one picture of a board to the next, in the order of cause and effect: time passes, the senders
// change, the messages travel, and only then do the receivers change.
//
// Python has laid out both pictures (see board/svg/parts.py), and the new one is in the page from the first moment. So the
// page never waits for an animation, and a picture whose animation is cut short is simply complete.
(function (lab) {
  "use strict";

  // The durations, in milliseconds.
  const WAITING = 500;
  const CHANGE = 350;
  const TRAVEL = 800;
  const PLACES = 24; // a token moves through this many points of its line

  /** @typedef {SVGGElement} Part A child of a picture with a key that is the same in every round. */
  /** @typedef {{x: number, y: number}} Point */

  /**
   * Starts the animation from `before` to `after`. A picture that follows a still, which has no parts, just appears.
   * @param {Element | null} before
   * @param {Element} after
   * @param {number} speed 1 is the normal speed
   */
  function blend(before, after, speed = 1) {
    if (!before || !matchMedia("(prefers-reduced-motion: no-preference)").matches) return;
    const oldParts = partsOf(before);
    const newParts = partsOf(after);
    if (!oldParts.size || before.getAttribute("width") !== after.getAttribute("width")) return;

    const schedule = scheduleOf(oldParts, newParts);
    for (const [key, part] of newParts) {
      const old = oldParts.get(key);
      if (part.matches(".arrow")) travel(old, part, schedule.departures.get(part) ?? schedule.start);
      else if (old) change(old, part, schedule.start, schedule.momentOf(part));
      else fadeIn(part, schedule.momentOf(part));
    }

    // What is gone fades out, in the layer in which it was.
    /** @type {Part | null} */
    let above = null;
    for (const [key, old] of [...oldParts].reverse()) {
      const successor = newParts.get(key);
      above = successor ?? above;
      if (successor && (!old.matches(".arrow") || continues(old, successor))) continue;
      const ghost = after.insertBefore(ghostOf(old), above);
      fadeOut(ghost, old.matches(".arrow, .speech") ? 0 : schedule.momentOf(old));
    }
    for (const animation of after.getAnimations({ subtree: true })) animation.playbackRate = speed;
  }

  /**
   * @param {Element} picture
   * @returns {Map<string, Part>}
   */
  function partsOf(picture) {
    const parts = /** @type {NodeListOf<Part>} */ (picture.querySelectorAll(":scope > [data-key]"));
    return new Map([...parts].map((part) => [part.dataset.key ?? "", part]));
  }

  /**
   * Decides when each message departs, and when each other part changes.
   * @param {Map<string, Part>} oldParts
   * @param {Map<string, Part>} newParts
   */
  function scheduleOf(oldParts, newParts) {
    const arrows = [...newParts.values()].filter((part) => part.matches(".arrow:not(.earlier)"));
    arrows.sort((one, other) => Number(one.dataset.order ?? 0) - Number(other.dataset.order ?? 0));
    const delivered = arrows.filter(({ dataset }) => dataset.fate === "arrived" || dataset.fate === "refused");
    const timePasses = !delivered.length && [...newParts].some(([key, part]) => drains(oldParts.get(key), part));
    const start = timePasses ? WAITING : 0;

    // The messages are in the order in which they happened. One that follows from another kind waits for it to arrive.
    /** @type {Map<Part, number>} */
    const departures = new Map();
    /** @type {Map<string | undefined, number>} */
    const lastArrivals = new Map();
    for (const arrow of arrows) {
      const { from, to, name } = arrow.dataset;
      const hasCause = delivered.some((other) => departures.has(other) && other.dataset.to === from && other.dataset.name !== name);
      const departure = start + CHANGE + (hasCause ? TRAVEL : 0);
      departures.set(arrow, departure);
      if (delivered.includes(arrow)) lastArrivals.set(to, Math.max(departure + TRAVEL, lastArrivals.get(to) ?? 0));
    }
    const end = Math.max(start, ...lastArrivals.values());

    /**
     * A part of a node changes when that node's last message has arrived. A part of nobody changes last. So does a filled
     * box: a fold draws only one wave of its messages, and the box may have become final after that wave.
     * @param {Part} part
     */
    function momentOf(part) {
      const node = part.dataset.of;
      const isFilledBox = part.matches('[data-key^="cell "]') && part.querySelector(".solid");
      if (node === undefined || isFilledBox) return end;
      const wasDown = oldParts.get(`node ${node}`)?.dataset.status === "down"; // It restarts before anything reaches it.
      return wasDown ? start : lastArrivals.get(node) ?? start;
    }
    return { start, departures, momentOf };
  }

  /**
   * Moves a part to its new place at the moment `start`, and shows its new content at `moment`.
   * @param {Part} old
   * @param {Part} part
   * @param {number} start
   * @param {number} moment
   */
  function change(old, part, start, moment) {
    const moving = [part];
    const clock = part.querySelector(".clock");
    const oldClock = old.querySelector(".clock");
    if (clock && oldClock && old.matches("[data-of]")) {
      const dashes = [oldClock, clock].map((each) => each.getAttribute("stroke-dasharray") ?? "");
      const timing = drains(old, part) ? { duration: WAITING } : { duration: CHANGE, delay: moment };
      if (dashes[0] !== dashes[1]) clock.animate({ strokeDasharray: dashes }, { ...timing, fill: "backwards" });
    } else if (old.innerHTML !== part.innerHTML) {
      const ghost = ghostOf(old);
      part.before(ghost);
      moving.push(ghost);
      fadeOut(ghost, part.matches(".speech") ? 0 : moment);
      fadeIn(part, moment);
    }
    const transform = [old, part].map((each) => translation(originOf(each)));
    if (transform[0] === transform[1] || part.matches(".speech")) return;
    for (const each of moving) {
      each.animate({ transform }, { duration: CHANGE, delay: start, easing: "ease-in-out", fill: each === part ? "backwards" : "both" });
    }
  }

  /**
   * Sends a token along its line, which grows behind it. A message that was in flight goes on from where it was.
   * @param {Part | undefined} old
   * @param {Part} arrow
   * @param {number} departure
   */
  function travel(old, arrow, departure) {
    const way = /** @type {SVGPathElement} */ (arrow.querySelector(".way"));
    const token = /** @type {SVGGElement | null} */ (arrow.querySelector(".token"));
    const oldToken = old && continues(old, arrow) ? /** @type {SVGGElement | null} */ (old.querySelector(".token")) : null;
    if (arrow.matches(".earlier")) {
      if (!oldToken) fadeIn(arrow, departure);
      return;
    }
    const length = way.getTotalLength();
    const points = Array.from({ length: PLACES + 1 }, (_, place) => way.getPointAtLength((length * place) / PLACES));
    const first = oldToken ? nearest(points, originOf(oldToken)) : 0;
    /** @type {KeyframeAnimationOptions} */
    const timing = { duration: TRAVEL, delay: departure, easing: "ease-in-out", fill: "backwards" };

    if (!oldToken) fadeIn(arrow, departure - CHANGE / 2);
    if (!way.matches(".broken")) {
      way.animate({ strokeDasharray: [`${(length * first) / PLACES} ${length}`, `${length} ${length}`] }, timing);
    }
    for (const end of arrow.querySelectorAll(".end")) fadeIn(end, departure + TRAVEL - CHANGE / 2);
    if (token) {
      const rest = originOf(token);
      const last = nearest(points, rest);
      // The token is at the tip of the growing line until it has reached its place.
      const places = points.map((point, place) => (place < last ? point : rest)).slice(Math.min(first, PLACES - 1));
      token.animate({ transform: places.map(translation) }, timing);
    }
  }

  /** Whether a message was in flight in the old picture. */
  const continues = (/** @type {Part} */ old, /** @type {Part} */ arrow) => old.dataset.fate === "flying" && old.dataset.name === arrow.dataset.name;

  /**
   * Whether a part is a timer that has less time left than before.
   * @param {Part | undefined} old
   * @param {Part} part
   */
  function drains(old, part) {
    const [before, after] = [old, part].map((each) => parseFloat(each?.querySelector(".clock")?.getAttribute("stroke-dasharray") ?? ""));
    return after < before;
  }

  /**
   * A copy of an old part that is only to be looked at: nothing finds it, clicks it or reads it aloud.
   * @param {Part} old
   */
  function ghostOf(old) {
    const ghost = /** @type {Part} */ (old.cloneNode(true));
    for (const name of ghost.getAttributeNames()) if (name !== "transform") ghost.removeAttribute(name);
    ghost.setAttribute("class", old.matches(".bystander") ? "tp-ghost bystander" : "tp-ghost");
    ghost.classList.toggle("quiet", old.matches(".quiet"));
    ghost.setAttribute("aria-hidden", "true");
    for (const hit of ghost.querySelectorAll(".lab-hit")) hit.remove();
    return ghost;
  }

  /**
   * @param {Element} element
   * @param {number} delay
   */
  function fadeIn(element, delay) {
    element.animate([{ opacity: 0, offset: 0 }], { duration: CHANGE, delay, fill: "backwards" });
  }

  /**
   * @param {Element} ghost
   * @param {number} delay
   */
  function fadeOut(ghost, delay) {
    ghost.animate([{ opacity: 0, offset: 1 }], { duration: CHANGE, delay, fill: "forwards" }).onfinish = () => ghost.remove();
  }

  /**
   * @param {Element} element
   * @returns {Point}
   */
  function originOf(element) {
    const [x = 0, y = 0] = (element.getAttribute("transform")?.match(/-?\d+/g) ?? []).map(Number);
    return { x, y };
  }

  const translation = (/** @type {Point} */ { x, y }) => `translate(${x}px, ${y}px)`;

  /**
   * The index of the point that is nearest to `target`.
   * @param {Point[]} points
   * @param {Point} target
   */
  function nearest(points, target) {
    const distances = points.map(({ x, y }) => Math.hypot(x - target.x, y - target.y));
    return distances.indexOf(Math.min(...distances));
  }

  lab.blend = blend;
})(window.ConsensusLab = window.ConsensusLab || {});
