// <trace-player>: a story with its controls. Each keeps its own place, timer and keys.
// It has two views of one moment: the board moves by rounds, and the diagram by steps. Until the reader moves it, it rests
// on its story's first question, or else on the key round. Its cover is the story's still, which shows the whole run at once.
(function (lab) {
  "use strict";

  const SPEEDS = [["0.5", "½×"], ["1", "1×"], ["2", "2×"], ["4", "4×"], ["16", "16×"]];
  const STEP = 1000, PER_LETTER = 28; // milliseconds at normal speed: a new sentence gets time to be read
  const HELD = 200; // milliseconds after which a run that waits for the reader's choice looks again
  const IDLE = 4; // after so many rounds of nothing but heartbeats and repeats, a run that plays waits for the reader
  const NEAR = 30; // in a run that grows, room is kept for the words of so many places on each side
  const ICONS = {
    first: "M6 5h2.5v14H6zM19 5v14l-9-7z", back: "M17 5v14l-10-7z", play: "M7 4.5v15l12-7.5z",
    pause: "M6.5 5h4v14h-4zM13.5 5h4v14h-4z", step: "M7 5v14l10-7z", next: "M4 5v14l7-7zM12 5v14l7-7z", last: "M5 5v14l9-7zM15.5 5H18v14h-2.5z",
  };
  const KEYS = { ArrowRight: "step", ArrowLeft: "back", n: "next", Home: "first", End: "last", " ": "play", e: "view", s: "view", d: "details" };
  const PAGE_KEYS = "ArrowLeft ArrowRight d e"; // these also work without the focus (keys.js)

  class TracePlayer extends HTMLElement {
    connectedCallback() {
      if (this.ready) return; // moved, not made
      this.ready = new Promise((resolve) => (this.given ? resolve() : lab.whenNear(this, resolve))).then(() => this.open());
      this.ready.catch((error) => { this.figure.classList.add("story-still"); console.error(error); }); // the picture stays
    }

    disconnectedCallback() { if (this.story) this.stop(); }

    get figure() { return this.closest("figure"); }

    get field() { return this.steps.field; }

    get diagram() { return this.steps.diagram; }

    get onBoard() { return this.view === "board"; }

    // Where the view in sight is, and where it ends: in rounds or in steps.
    get place() { return this.onBoard ? this.round : this.position; }

    get end() { return this.onBoard ? this.deck.rounds.length - 1 : this.story.total; }

    // Whether Python is behind it, so that it can go on after its end.
    get live() { return Boolean(this.laboratory?.branch); }

    get showsStill() { return Boolean(this.cover && this.deck.still); }

    // The round for a reader who only scrolls by. `resting_round` in consensus_lab/site/figures.py chooses the same one.
    get restingRound() { return this.question.unansweredRound ?? this.deck.decisive; }

    // Shows a round out of turn. The main button then leads to the start of the story.
    rest(round = this.restingRound) {
      Object.assign(this, { round, position: this.deck.rounds[round].cursor, cover: false, isResting: round > 0 });
      this.show();
    }

    // Turns to the cover.
    reveal() {
      const round = this.deck.decisive;
      Object.assign(this, { round, position: this.deck.rounds[round].cursor, cover: true, isResting: false });
      this.show();
    }

    // The picture and the words then have another height, so the page scrolls to keep the buttons under the pointer.
    toggleDetails() {
      const { top } = this.detailsButton.getBoundingClientRect();
      Object.assign(this, { showsDetails: !this.showsDetails, drawnFor: null });
      this.draw();
      lab.keepInPlace(this.detailsButton, top);
      this.awaitsDetails = this.board.field.hasAttribute("aria-busy");
    }

    // Python has drawn a picture that the board lacked. If "Details" has asked for it, that button stays in place again.
    showNewPicture() {
      const { top } = this.detailsButton.getBoundingClientRect();
      this.drawnFor = null;
      this.show();
      if (this.awaitsDetails) lab.keepInPlace(this.detailsButton, top);
      this.awaitsDetails &&= this.board.field.hasAttribute("aria-busy");
    }

    async open() {
      const { story, file, rounds, held } = this.dataset;
      const [data, deck] = this.given || await Promise.all([lab.fetchStory(story, file), lab.fetchRounds(story, rounds)]);
      Object.assign(this, { deck, round: 0, position: deck.rounds[0].cursor, view: "board", cover: false, showsDetails: false });
      this.story = new lab.Story({ ...(this.given ? data : this.retold(data)), held });
      this.build();
      this.addEventListener("keydown", (event) => this.key(event));
      this.addEventListener("page-key", ({ detail: key }) => this.act(KEYS[key]));
      this.dataset.pageKeys = PAGE_KEYS;
      new ResizeObserver(() => this.resized()).observe(this);
      if (story) this.laboratory = new lab.Laboratory(this);
      const isInText = !this.given && !this.figure.matches(".playground");
      if (isInText || this.startsBrief) this.hideExtraControls();
      this.draw();
      if (isInText) this.rest();
    }

    // Puts all but the buttons that move by rounds behind "More", except those that the figure's section names in bold.
    hideExtraControls() {
      const named = boldWordsAround(this.figure);
      for (const button of this.querySelectorAll(".tp-tools button, .tp-do-play")) {
        button.classList.toggle("tp-named", named.has(button.textContent || button.title));
      }
      this.moreButton.hidden = false;
      this.showAllControls(false);
    }

    showAllControls(wanted) {
      this.toggleAttribute("data-brief", !wanted);
      this.moreButton.ariaExpanded = String(wanted);
    }

    // All languages share the file of the steps. The page has the title and the narration in its own, in the same order.
    retold(data) {
      const sentences = [...this.querySelectorAll(".story-text li")].map((item) => item.textContent);
      const frames = data.frames.map((frame) => ({ ...frame, captions: sentences.splice(0, frame.captions.length) }));
      return { ...data, title: this.figure.querySelector("h6").textContent, frames, closing: sentences };
    }

    // Shows another run in this figure, or a longer one, at one of its positions.
    tell(data, position, deck, round) {
      const before = this.round;
      if (deck !== this.deck) this.drawnFor = null;
      this.load(data, deck);
      Object.assign(this, { position, round, cover: false, isResting: false });
      this.draw(round === before + 1);
    }

    load(data, deck) { Object.assign(this, { story: new lab.Story({ ...data, held: this.dataset.held }), deck }); }

    build() {
      this.body = lab.element("div", "tp");
      this.board = new lab.Board(this);
      this.steps = new lab.Steps(this);
      this.question = new lab.Question(this);
      this.board.field.setAttribute("aria-label", lab.tr("Arrow keys move by rounds, space plays, d shows details, e shows the steps."));
      this.steps.field.setAttribute("aria-label", lab.tr("Arrow keys step, space plays, Home and End jump."));
      const { stage, legend, alarm } = this.steps;
      this.variant = lab.element("div", "tp-variant"); // the last line of the heading of a figure or a card
      this.body.append(this.variant, this.board.field, stage, legend, this.words(), alarm, this.controls());
      this.insertBefore(this.body, this.querySelector(".story-text"));
    }

    controls() {
      const bar = lab.element("div", "tp-controls");
      bar.setAttribute("role", "group");
      bar.setAttribute("aria-label", lab.tr("Playback"));
      this.buttons = {
        first: this.button("first", lab.tr("First")), back: this.button("back", ""), step: this.button("step", ""),
        next: this.button("next", lab.tr("Next sentence")), last: this.button("last", lab.tr("Last")), play: this.button("play", lab.tr("Play")),
      };
      this.onward = this.buttons.step.appendChild(lab.element("span", "tp-onward"));
      this.scrub = Object.assign(lab.element("input", "tp-scrub"), { type: "range", min: 0, value: 0 });
      this.scrub.addEventListener("input", () => { this.stop(); this.move(Number(this.scrub.value)); });
      this.count = lab.element("span", "tp-count");
      const track = lab.element("span", "tp-track"), progress = lab.element("span", "tp-progress"), tools = lab.element("span", "tp-tools");
      track.append(this.scrub, this.steps.marks, this.board.strip);
      progress.append(track, this.count);
      this.toggle = lab.action("tp-view", "", () => this.act("view"));
      const legend = lab.action("tp-explain", "?", lab.openLegend);
      name(legend, lab.tr("What the marks mean"));
      this.whole = lab.action("tp-whole", lab.tr("Whole run"), () => this.act("whole"));
      this.detailsButton = lab.action("tp-details", lab.tr("Details"), () => this.act("details"));
      this.detailsButton.title = lab.tr("Also show what the text has not introduced yet (d)");
      tools.append(this.whole, this.detailsButton, legend, ...[...this.querySelectorAll(".story-text")].map(opener), this.toggle);
      this.moreButton = lab.action("tp-unfold", lab.tr("More"), () => this.showAllControls(this.hasAttribute("data-brief")));
      this.moreButton.hidden = true;
      bar.append(...Object.values(this.buttons), this.speedChoice(), progress, this.moreButton, tools);
      return bar;
    }

    button(action, label) {
      const made = lab.element("button", `tp-button tp-do-${action}`);
      made.type = "button";
      name(made, label);
      made.innerHTML = `<svg viewBox="0 0 24 24" aria-hidden="true"><path d="${ICONS[action]}"/></svg>`;
      made.addEventListener("click", () => this.act(action));
      return made;
    }

    speedChoice() {
      this.speed = lab.element("select", "tp-speed");
      this.speed.setAttribute("aria-label", lab.tr("Speed"));
      for (const [value, label] of SPEEDS) this.speed.append(new Option(label, value, value === "1", value === "1"));
      this.speed.addEventListener("change", () => { if (this.timer) this.tick(); });
      return this.speed;
    }

    words() {
      this.liveRegion = lab.element("div", "tp-words");
      this.liveRegion.setAttribute("aria-live", "polite");
      this.caption = lab.element("div", "tp-caption");
      this.text = lab.element("div", "tp-text");
      this.text.append(this.caption, this.question.box);
      this.room = lab.element("div", "tp-room");
      this.room.append(this.text);
      this.liveRegion.append(this.room, this.steps.fact);
      return this.liveRegion;
    }

    // The story's summary stands in for a missing first narration, unless it would answer the story's question.
    wordsAt(place) {
      if (!this.onBoard) return this.steps.words(place);
      const introduces = place === 0 && !this.live && !this.deck.rounds[0].narration && !this.question.all.length;
      const asked = this.question.isOff && this.deck.rounds[place].question; // the next narration answers it, also without a quiz
      const opensWithQuestion = place === 0 && this.question.at(0); // which says more than "Nothing has happened yet"
      const round = this.deck.rounds[place];
      const { violation, lead, comment } = lab.captionOf(round, this.showsDetails);
      const comments = [comment, introduces && this.summary, asked && asked.question];
      const caption = { violation, lead: opensWithQuestion && !violation ? "" : lead, comment: comments.filter(Boolean).join(" ") };
      return [lab.paragraphOf(caption, round.tone)];
    }

    get summary() { return this.figure.querySelector(".story-summary")?.textContent; }

    coverWords() {
      return this.summary ? [lab.coloured("tp-summary", this.summary)] : [];
    }

    // All words of this view once more, unseen in the same place, so that the page does not jump when longer ones come.
    keepRoom() {
      const { story, deck, live, place } = this, from = this.onBoard ? 0 : story.first, count = this.onBoard ? this.end : story.length;
      const hasWords = (at) => (this.onBoard ? at in deck.rounds : story.hasNews(at - from) || !at || at === this.end || this.question.at(at));
      const places = Array.from({ length: count + 1 }, (_, at) => from + at).filter((at) => (!live || Math.abs(at - place) < NEAR) && hasWords(at));
      const all = places.map((at) => [this.wordsAt(at), this.question.at(at)]);
      for (const old of this.room.querySelectorAll(".tp-unseen")) old.remove();
      this.room.append(...all.map(([words, asked]) => {
        const unseen = lab.element("div", "tp-text tp-unseen");
        unseen.setAttribute("aria-hidden", "true");
        unseen.append(...words, ...(asked ? [this.question.dummy(asked)] : []));
        return unseen;
      }));
    }

    act(action) {
      if (action === "play") return this.timer ? this.stop() : this.play();
      if (action === "details") return this.onBoard && this.toggleDetails();
      this.stop();
      if (action === "whole") { if (this.cover) this.rest(); else this.reveal(); return this.focusPicture(); }
      if (action === "view") return this.switchTo(this.onBoard ? "steps" : "board");
      if ((this.cover || this.isResting) && ["step", "next"].includes(action)) return this.move(0);
      if (action === "step" && this.place === this.end && this.live) return this.laboratory.goOn();
      const { first } = this.story;
      const next = this.onBoard ? this.round + 1 : Math.min(first + this.story.nextNews(this.position - first), this.question.next(this.position));
      this.move({ first: 0, back: this.place - 1, step: this.place + 1, next, last: this.end }[action]);
    }

    move(place) { if (this.onBoard) this.goRound(place); else this.go(place); }

    // Goes to a step, and on the board to its round.
    go(position) {
      const step = Math.min(Math.max(position, 0), this.story.total);
      if (this.laboratory?.fetches({ step }, () => this.go(step))) return;
      if (this.live && this.story.frames !== this.laboratory.branch.data.frames) this.load(this.laboratory.branch.data, this.deck);
      const rounds = this.deck.round_of ?? this.story.data.round_of;
      Object.assign(this, { position: step, round: rounds[step - this.story.first], cover: false, isResting: false });
      this.show();
    }

    goRound(round) {
      const before = this.cover ? null : this.round;
      const at = Math.min(Math.max(round, 0), this.deck.rounds.length - 1);
      if (this.laboratory?.fetches({ round: at }, () => this.goRound(at))) return;
      Object.assign(this, { round: at, position: this.deck.rounds[at].cursor, cover: false, isResting: false });
      this.show(this.round - 1 === before);
    }

    // The other view of the same moment.
    switchTo(view) {
      if (view === this.view || (view === "steps" && this.laboratory?.fetches({ step: this.position }, () => this.switchTo(view)))) return;
      if (this.live) this.load(this.laboratory.branch.data, this.deck);
      const inside = [this.board.field, this.steps.stage].some((part) => part.contains(document.activeElement));
      this.stop();
      Object.assign(this, { view, cover: false, isResting: false, drawnFor: null });
      this.showAllControls(true); // among them is the way back
      this.draw();
      if (inside || (this.contains(document.activeElement) && !document.activeElement.offsetParent)) this.focusPicture();
    }

    focusPicture() { (this.onBoard ? this.board : this.steps).field.focus({ preventScroll: true }); }

    // One figure plays at a time. `endless`: it goes on after the end of its run.
    play(endless = this.live) {
      if (lab.playing && lab.playing !== this) lab.playing.stop();
      lab.playing = this;
      this.endless = endless;
      if (this.cover || this.isResting || (this.place === this.end && !endless)) this.move(0);
      this.tick();
    }

    // `idle`: the number of rounds in a row in which nothing new has happened.
    tick(idle = 0) {
      const letters = this.onBoard || this.story.hasNews(Math.max(0, this.position - this.story.first)) ? this.caption.textContent.length : 0;
      const wait = (STEP + PER_LETTER * letters) / Number(this.speed.value);
      clearTimeout(this.timer);
      this.timer = setTimeout(() => this.advance(idle), this.place || this.onBoard ? wait : STEP / 4);
      this.playing(true);
    }

    // An endless run in which nothing happens stays switched on, so that it goes on after the reader's next choice.
    async advance(idle) {
      const { laboratory, timer } = this, broken = this.deck.rounds[this.round].alarm;
      if (this.live && (laboratory.held || laboratory.changing)) this.timer = setTimeout(() => this.advance(idle), HELD);
      else if (this.place < this.end || !this.endless) {
        this.move(this.place + 1);
        if ((this.place < this.end || this.endless) && !this.question.open) this.tick(); else this.stop();
      } else if (idle === IDLE) laboratory.say(lab.tr("Nothing new is happening, so the run waits for you. Change something, or press Next to let more time pass."));
      else {
        const answer = await laboratory.goOn();
        if (timer !== this.timer || answer?.nothing) return;
        if (!answer || (!broken && this.deck.rounds[this.round].alarm)) this.stop(); else this.tick(answer.idle && this.onBoard ? idle + 1 : 0);
      }
    }

    stop() {
      clearTimeout(this.timer);
      this.timer = null;
      this.playing(false);
    }

    playing(runs) {
      const button = this.buttons.play;
      name(button, runs ? lab.tr("Pause") : lab.tr("Play"));
      button.querySelector("path").setAttribute("d", runs ? ICONS.pause : ICONS.play);
      this.liveRegion.setAttribute("aria-live", runs ? "off" : "polite");
    }

    key(event) {
      const action = !this.keysOfHost?.includes(event.key) && KEYS[event.key]; // the slides keep some keys for themselves
      const own = event.target.closest("select, summary, textarea, .lab-consent, .lab-link-report") || (event.key === " " && event.target.closest("button"));
      if (!action || own || event.defaultPrevented || event.altKey || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      event.stopPropagation(); // the theme has keys of its own: s searches, and n opens the next page
      this.act(action);
    }

    resized() {
      if (this.clientWidth && this.clientWidth !== this.drawnFor) this.show();
    }

    // After the run or the view has changed.
    draw(onward) {
      const { onBoard } = this;
      this.dataset.view = this.view;
      this.scrub.setAttribute("aria-label", onBoard ? lab.tr("Round") : lab.tr("Step"));
      name(this.buttons.back, onBoard ? lab.tr("Previous round") : lab.tr("Step back"));
      this.toggle.textContent = onBoard ? lab.tr("Steps") : lab.tr("Board");
      this.toggle.title = onBoard ? lab.tr("Show this moment in the diagram of single steps") : lab.tr("Show this moment on the board");
      this.keepRoom();
      this.show(onward);
    }

    show(onward) {
      const { place, cover } = this;
      const steady = this.live && this.onBoard && this.drawnFor === this.clientWidth; // pictures of a run that grows differ in height
      for (const part of [this.board.field, this.room]) part.style.minHeight = steady ? `${part.getBoundingClientRect().height}px` : "";
      this.drawnFor = this.clientWidth;
      const leavesStill = this.hasAttribute("data-still") && !this.showsStill, buttonsAt = leavesStill && this.buttons.step.getBoundingClientRect().top;
      this.toggleAttribute("data-still", this.showsStill);
      Object.assign(this.dataset, { position: this.position, round: this.round ?? "" });
      this.toggleAttribute("data-cover", cover);
      this.toggleAttribute("data-resting", Boolean(this.isResting));
      this.question.show();
      this.variant.textContent = this.deck.rounds[this.round]?.variant ?? "";
      renew(this.caption, cover ? this.coverWords() : this.wordsAt(place));
      if (this.onBoard) this.board.show(onward); else this.steps.show();
      this.showControls();
      if (leavesStill) lab.keepInPlace(this.buttons.step, buttonsAt);
      this.dispatchEvent(new CustomEvent("shown"));
    }

    showControls() {
      const { place, end, cover, onBoard, isResting } = this, values = { place, count: end };
      const what = onBoard ? this.deck.rounds[place].name : this.story.headline(place - this.story.first);
      this.whole.hidden = !this.deck.still || !onBoard || Boolean(this.laboratory?.branch);
      this.whole.setAttribute("aria-pressed", cover);
      this.detailsButton.setAttribute("aria-pressed", this.showsDetails);
      this.scrub.max = end;
      this.scrub.value = place;
      // A student's run is counted by steps, as in its verdict, also while the board moves by rounds.
      this.count.textContent = this.countsSteps ? lab.tr("step {step}/{steps}", { step: this.position, steps: this.story.total }) : `${place} / ${end}`;
      this.scrub.setAttribute("aria-valuetext", `${lab.tr("{place} of {count}", values)}: ${what}`);
      const nextLabel = onBoard ? lab.tr("Next") : lab.tr("Step");
      const leadsToStart = cover || isResting;
      this.onward.textContent = leadsToStart ? lab.tr("Watch from the start") : nextLabel;
      name(this.buttons.step, onBoard && !leadsToStart ? lab.tr("Next round") : this.onward.textContent);
      for (const name of ["first", "back"]) this.buttons[name].setAttribute("aria-disabled", place === 0);
      const over = !leadsToStart && place === end; // a figure that was taken over goes on by itself
      for (const name of ["step", "next", "last"]) this.buttons[name].setAttribute("aria-disabled", over && !(name === "step" && this.live));
    }
  }

  // The bold words between the heading before a figure and the heading after it, or in the fold that holds the figure.
  function boldWordsAround(figure) {
    const words = new Set();
    for (const direction of ["previousElementSibling", "nextElementSibling"]) {
      for (let part = figure[direction]; part && !part.matches("h1, h2, h3"); part = part[direction]) {
        const bold = part.matches("p, ul, ol") ? part.querySelectorAll("strong") : [];
        for (const { textContent } of bold) words.add(textContent.replace(/\s+/g, " "));
      }
    }
    return words;
  }

  // Only what is new is put in place, because a screen reader says it.
  function renew(holder, parts) {
    const same = parts.length === holder.children.length && parts.every((part, index) => part.isEqualNode(holder.children[index]));
    if (!same) holder.replaceChildren(...parts);
  }

  // A button among the tools, so that the story in words takes no line of its own while it is closed.
  function opener(details) {
    const button = lab.action("tp-read", lab.tr("Text"), () => { details.open = !details.open; });
    Object.assign(button, { title: details.firstChild.textContent, ariaExpanded: details.open });
    details.addEventListener("toggle", () => { button.ariaExpanded = details.open; });
    return button;
  }

  function name(button, label) {
    button.title = label;
    button.setAttribute("aria-label", label);
  }

  function focusable(className) {
    const made = Object.assign(lab.element("div", className), { tabIndex: 0 });
    made.setAttribute("role", "group");
    return made;
  }

  // Shows a run that is no figure of the page, in place of all that `holder` holds, and promises its player.
  // `data` comes from scenarios/spacetime.py and `deck` from board/svg/export.py. It opens at the round of `step`, or at its end.
  // If it is `brief`, most of its controls are behind "More".
  async function showRun(holder, { data, deck, step = data.frames.length, title = "", summary = "", brief = false }) {
    const figure = lab.element("figure", "story"), caption = lab.element("figcaption"), heading = lab.element("h6", "", title);
    const rounds = deck.rounds.map((round) => ({ ...round, question: null }));
    const player = Object.assign(document.createElement("trace-player"), { given: [data, { ...deck, rounds }], countsSteps: true, startsBrief: brief });
    heading.setAttribute("role", "presentation");
    caption.append(heading, " ", lab.element("span", "story-summary", summary));
    if (!title) caption.style.display = "none";
    figure.append(caption, player);
    holder.replaceChildren(figure);
    await player.ready;
    player.go(step);
    return player;
  }

  Object.assign(lab, { renew, focusable, showRun });
  if (!customElements.get("trace-player")) customElements.define("trace-player", TracePlayer);
})(window.ConsensusLab = window.ConsensusLab || {});
