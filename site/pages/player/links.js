// A link holds a run: the story, its cast, its choices and the edited rules, compressed, behind the # that no server is sent.
// Rules are somebody else's code, so none runs until the reader has seen it and agreed.
// Version 1 has only the texts of the choices. Version 2 has what `Run.saved` in consensus_lab/site/browser/live_story.py gives.
// Version 3 differs only in the name of a free board. Version 4 names its own release and that of its story.
// consensus_lab/site/browser/links.py knows the releases of the earlier versions.
(function (lab) {
  "use strict";

  const FORM = /^#([\w-]+)&run=(.*)$/, VERSION = 4;
  const STORY = /^[\w-]+([/:][\w-]+)?$/; // or a free board, but no file
  const MOST = { letters: 500000, bytes: 5000000, steps: 20000, choice: 20000, code: 20000 };
  // With these, Python could read other code than the reader sees: controls, other line ends, and changes of direction.
  const UNSEEN = /(?![\n\t])[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/u;

  class BadLink extends Error {}

  function tooLong() { return new BadLink(lab.tr("The run is too long for a link.")); }

  // A short link can unpack to gigabytes, so it is fed in small pieces, and stopped at the limit.
  async function through(stream, bytes) {
    let fed = 0, size = 0;
    const pull = (pipe) => (fed < bytes.length ? pipe.enqueue(bytes.slice(fed, fed += 4096)) : pipe.close());
    const reader = new ReadableStream({ pull }).pipeThrough(stream).getReader(), parts = [];
    for (let part = await reader.read(); !part.done; part = await reader.read()) {
      if ((size += part.value.length) > MOST.bytes) throw tooLong();
      parts.push(part.value);
    }
    return new Uint8Array(await new Blob(parts).arrayBuffer());
  }

  async function linkTo(laboratory) {
    const { figure, story, edits } = laboratory, saved = await laboratory.ask({ ask: "way", place: laboratory.placeToShare });
    const edition = { version: VERSION, ...laboratory.edition };
    const packed = await through(new CompressionStream("deflate-raw"), new TextEncoder().encode(JSON.stringify({ ...edition, story, edits, ...saved })));
    const text = btoa(Array.from(packed, (byte) => String.fromCharCode(byte)).join("")).replace(/\+/g, "-").replace(/\//g, "_").replace(/=+$/, "");
    await read(text); // its maker should hear of a link that nobody could open
    return `${location.href.split(/[?#]/)[0]}#${figure.id}&run=${text}`;
  }

  // Throws BadLink with a sentence, and any other error for a link that is damaged.
  async function read(text) {
    if (text.length > MOST.letters) throw tooLong();
    const packed = Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (letter) => letter.charCodeAt(0));
    const run = JSON.parse(new TextDecoder().decode(await through(new DecompressionStream("deflate-raw"), packed)));
    if (run.version > VERSION) throw new BadLink(lab.tr("It was made by a newer version of the site."));
    const { version, release, story_release, story, origin, left } = run, rules = Object.entries(run.edits), code = rules.flat();
    const taken = run.taken.map((each) => (version === 1 ? [each, null] : each));
    const isTaken = (each) => each === null || (typeof each[0] === "string" && each[0].length <= MOST.choice && each[1] >= 0 && each[1] < 1e9);
    if (taken.length > MOST.steps || code.join("").length > MOST.code) throw tooLong();
    if (typeof story !== "string" || !STORY.test(story) || !taken.every(isTaken) || code.some((part) => typeof part !== "string")) throw new TypeError();
    if (UNSEEN.test(code.join(""))) throw new BadLink(lab.tr("Its code contains invisible characters."));
    return { story, edition: { version, release, story_release }, origin, left, taken, edits: Object.fromEntries(rules) };
  }

  // The buttons come after the code, so that nobody reaches them without passing all of it.
  function consent(laboratory, run) {
    const box = lab.element("div", "lab-panel lab-consent"), buttons = lab.element("div", "lab-row");
    const open = (edits) => async () => {
      box.remove();
      await lab.openLinkedRun(laboratory, { ...run, edits });
    };
    box.append(lab.element("p", "lab-status", lab.tr("This link contains code that someone has written. It has not run yet.")),
      lab.element("p", "", lab.tr("It would run in your browser, where it could use the network and change what this site has stored. Read it, and run it only if you trust it.")));
    for (const [name, source] of Object.entries(run.edits)) box.append(lab.element("strong", "", name), lab.element("pre", "lab-linked", source));
    buttons.append(lab.action("lab-decline", lab.tr("Open the run without this code"), open({})), lab.action("lab-agree", lab.tr("Run this code"), open(run.edits)));
    box.append(buttons);
    return box;
  }

  // The playground may show another protocol. That one is hidden until the link's own has opened, without the link's code.
  async function askAboveItsBoard(laboratory, run) {
    const box = consent(laboratory, run), { story, edition } = run;
    laboratory.player.prepend(box);
    if (story === laboratory.story) return;
    box.classList.add("lab-before-its-board");
    if (await lab.openBoard(laboratory, { story, edition })) box.classList.remove("lab-before-its-board");
  }

  // The story tells which figure is meant, because the id may have gone to another one since the link was made.
  // A link that cannot be read has no story, and is refused in the figure that has its id.
  function figureFor(id, story) {
    const named = document.getElementById(id)?.closest("figure.story");
    if (named && (!story || named.matches(".playground"))) return named;
    return [...document.querySelectorAll("figure.story trace-player")].find((player) => player.dataset.story === story)?.closest("figure");
  }

  // The page no longer has the link's figure, or the link has edited rules. The playground can show any run.
  function openInPlayground(text) {
    const address = new URL(`playground.html#board&run=${text}`, location.href).href;
    if (address !== location.href) location.replace(address);
  }

  async function openLinked() {
    const [, id, text] = FORM.exec(location.hash) || [];
    if (!id || document.getElementById(id)?.matches("a.moved")) return;
    const reading = read(text), story = await reading.then((run) => run.story, () => null);
    const figure = figureFor(id, story), player = figure?.querySelector("trace-player");
    if (!player) return openInPlayground(text);
    figure.closest("details")?.setAttribute("open", "");
    figure.scrollIntoView();
    await player.ready;
    const { laboratory } = player;
    for (const box of figure.querySelectorAll(".lab-consent, .lab-link-report")) box.remove();
    try {
      const run = await reading;
      const hasEdits = Object.keys(run.edits).length > 0;
      if (hasEdits && !laboratory.free) openInPlayground(text);
      else if (hasEdits) await askAboveItsBoard(laboratory, run);
      else await lab.openLinkedRun(laboratory, run);
    } catch (error) {
      laboratory.refuseLink(error instanceof BadLink ? error.message : lab.tr("It is damaged, or part of it was cut off when it was copied."));
    }
  }

  // An address such as paxos.html?step=23#story-duel opens the figure at the round of this step.
  async function openStep() {
    const step = Number(new URLSearchParams(location.search).get("step"));
    const player = step > 0 && /^#story-[\w-]+$/.test(location.hash) && document.querySelector(`${location.hash} trace-player`);
    if (!player) return;
    player.closest("details")?.setAttribute("open", "");
    player.closest("figure").scrollIntoView(); // a reload may have left the page elsewhere, and a figure opens only when it is near
    await player.ready;
    player.go(step);
    player.closest("figure").scrollIntoView(); // the figures above it may have grown meanwhile
  }

  // A section that has moved leaves its anchor on a hidden link to its new place. A page that has moved has one link for all the rest.
  function linkToNewPlace() {
    const section = document.getElementById(location.hash.slice(1).split("&")[0]);
    return section?.matches("a.moved") ? section : document.querySelector("a.moved-page");
  }

  // An address may also name a step of a figure, after "?", or a whole run, after "&". Both go along.
  function followMoved() {
    const link = linkToNewPlace();
    if (!link) return;
    const address = new URL(link.href);
    address.search ||= location.search;
    if (address.hash) address.hash += location.hash.replace(/^[^&]*/, "");
    location.replace(address);
  }

  followMoved();
  addEventListener("hashchange", followMoved);
  Object.assign(lab, { STORY, linkTo, openLinked, openStep });
  addEventListener("DOMContentLoaded", openLinked);
  addEventListener("DOMContentLoaded", openStep);
  addEventListener("hashchange", openLinked);
  if (document.readyState !== "loading") openLinked();
})(window.ConsensusLab = window.ConsensusLab || {});
