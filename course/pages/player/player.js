// <trace-player>: a story with its controls. Each keeps its own position, timer and keys.
(function (lab) {
  "use strict";

  const SPEEDS = [["0.5", "½×"], ["1", "1×"], ["2", "2×"], ["4", "4×"]];
  const STEP = 1000, PER_LETTER = 28; // milliseconds at normal speed: a new sentence gets time to be read
  const ICONS = {
    first: "M6 5h2.5v14H6zM19 5v14l-9-7z", back: "M17 5v14l-10-7z", play: "M7 4.5v15l12-7.5z",
    pause: "M6.5 5h4v14h-4zM13.5 5h4v14h-4z", step: "M7 5v14l10-7z", next: "M4 5v14l7-7zM12 5v14l7-7z", last: "M5 5v14l9-7zM15.5 5H18v14h-2.5z",
  };
  const KEYS = { ArrowRight: "step", ArrowLeft: "back", n: "next", Home: "first", End: "last", " ": "play" };

  class TracePlayer extends HTMLElement {
    connectedCallback() {
      if (this.ready) return; // moved, not made
      this.ready = new Promise((resolve) => lab.whenNear(this, resolve)).then(() => this.open());
      this.ready.catch((error) => console.error(error)); // the picture stays
    }

    disconnectedCallback() { if (this.story) this.stop(); }

    async open() {
      const data = this.retold(await lab.fetchStory(this.dataset.story, this.dataset.file));
      this.story = new lab.Story({ ...data, held: this.dataset.held });
      this.position = this.story.nextNews(0);
      this.build();
      this.addEventListener("keydown", (event) => this.key(event));
      new ResizeObserver(() => this.resized()).observe(this);
      this.laboratory = new lab.Laboratory(this);
      this.draw();
    }

    // All languages share the story's file. The page has its title and its sentences in its own language, in the same order.
    retold(data) {
      const told = [...this.querySelectorAll(".story-text li")].map((item) => item.textContent);
      const frames = data.frames.map((frame) => ({ ...frame, captions: told.splice(0, frame.captions.length) }));
      return { ...data, title: this.querySelector(".story-picture").getAttribute("aria-label"), frames, closing: told };
    }

    // Shows another run in this figure, at one of its positions.
    tell(data, position) {
      this.stop();
      this.story = new lab.Story({ ...data, held: this.dataset.held });
      this.position = position;
      this.scrub.max = this.story.length;
      for (const old of this.told.querySelectorAll(".tp-unseen")) old.remove();
      this.mark();
      this.draw();
    }

    build() {
      const body = lab.element("div", "tp");
      this.field = lab.element("div", "tp-field");
      Object.assign(this.field, { tabIndex: 0 });
      this.field.setAttribute("role", "group");
      this.field.setAttribute("aria-label", `${this.story.data.title}. ${lab.tr("Arrow keys step, space plays, Home and End jump.")}`);
      this.field.addEventListener("click", (event) => this.clicked(event));
      this.nodes = Object.assign(lab.element("div", "tp-nodes"), { tabIndex: 0 });
      this.nodes.setAttribute("role", "group");
      this.nodes.setAttribute("aria-label", lab.tr("State of the nodes"));
      this.alarm = lab.element("div", "tp-alarm");
      this.alarm.setAttribute("role", "status");
      this.stage = lab.element("div", "tp-stage");
      this.stage.append(this.field, this.nodes);
      this.question = new lab.Question(this);
      body.append(this.words(), this.alarm, this.controls(), this.stage, this.legend());
      this.insertBefore(body, this.querySelector("details"));
      this.mark();
    }

    // A mark on the slider for each new sentence.
    mark() {
      const { story } = this;
      this.marks.replaceChildren(...story.frames.flatMap((frame, index) => {
        if (!frame.captions.length) return [];
        const made = lab.element("i", "");
        made.style.left = `${(100 * (index + 1)) / story.length}%`;
        return [made];
      }));
    }

    controls() {
      const bar = lab.element("div", "tp-controls");
      bar.setAttribute("role", "group");
      bar.setAttribute("aria-label", lab.tr("Playback"));
      this.buttons = {
        first: this.button("first", lab.tr("First")), back: this.button("back", lab.tr("Step back")), play: this.button("play", lab.tr("Play")),
        step: this.button("step", lab.tr("Step")), next: this.button("next", lab.tr("Next sentence")), last: this.button("last", lab.tr("Last")),
      };
      this.scrub = Object.assign(lab.element("input", "tp-scrub"), { type: "range", min: 0, max: this.story.length, value: 0 });
      this.scrub.setAttribute("aria-label", lab.tr("Step"));
      this.scrub.addEventListener("input", () => { this.stop(); this.go(Number(this.scrub.value)); });
      this.count = lab.element("span", "tp-count");
      this.marks = lab.element("span", "tp-marks");
      this.marks.setAttribute("aria-hidden", "true");
      const track = lab.element("span", "tp-track");
      track.append(this.scrub, this.marks);
      bar.append(...Object.values(this.buttons), track, this.count, this.speedChoice());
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
      return this.speed;
    }

    // Narration first, then the bare fact: the step as the laboratory writes it, and what the rule says of itself.
    words() {
      const box = this.told = lab.element("div", "tp-words");
      box.setAttribute("aria-live", "polite");
      const told = lab.element("div", "tp-told");
      this.caption = lab.element("div", "tp-caption");
      told.append(this.caption, ...this.room());
      this.fact = lab.element("div", "tp-fact");
      box.append(told, this.fact);
      return box;
    }

    // Every narration once more, unseen in the same place, so that the page does not jump when a longer one comes.
    room() {
      const positions = [...Array(this.story.length + 1).keys()];
      const news = positions.filter((position) => this.story.hasNews(position) || position === 0 || position === this.story.length);
      return news.map((position) => {
        const unseen = lab.element("div", "tp-caption tp-unseen");
        unseen.setAttribute("aria-hidden", "true");
        unseen.append(...this.said(position));
        return unseen;
      });
    }

    said(position) {
      return this.story.caption(position).map(paragraph);
    }

    legend() {
      const held = this.story.data.held ? `  ▨ ${lab.tr("{field} held", { field: this.story.data.held })}` : "";
      return lab.element("div", "tp-legend", `${lab.tr("● arrives  ■ reaches the disk  ◆ timer  ▶ client  ✗ crash or loss  ★ decides")}${held}`);
    }

    act(action) {
      if (action === "play") return this.timer ? this.stop() : this.play();
      this.stop();
      if (action === "step" && this.position === this.story.length && this.laboratory.branch) return this.laboratory.choose(null);
      const to = {
        first: 0, back: this.position - 1, step: this.position + 1, next: Math.min(this.story.nextNews(this.position), this.question.next(this.position)), last: this.story.length,
      };
      this.go(to[action]);
    }

    go(position) {
      this.position = Math.min(Math.max(position, 0), this.story.length);
      this.show();
    }

    // One figure plays at a time.
    play() {
      if (lab.playing && lab.playing !== this) lab.playing.stop();
      lab.playing = this;
      if (this.position === this.story.length) this.go(0);
      this.tick();
    }

    tick() {
      const said = this.story.hasNews(this.position) ? this.story.caption(this.position).join(" ").length : 0;
      const wait = (STEP + PER_LETTER * said) / Number(this.speed.value);
      this.timer = setTimeout(() => {
        this.go(this.position + 1);
        if (this.position < this.story.length && !this.question.open) this.tick(); else this.stop();
      }, this.position ? wait : STEP / 4);
      this.playing(true);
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
      this.told.setAttribute("aria-live", runs ? "off" : "polite");
    }

    key(event) {
      const action = KEYS[event.key];
      const own = event.target.closest("select, summary") || (event.key === " " && event.target.closest("button"));
      if (!action || own || event.altKey || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      this.act(action);
    }

    clicked(event) {
      const inside = event.target.closest(".tp-diagram");
      if (!inside) return;
      this.stop();
      this.go(this.diagram.at(event.clientY - inside.getBoundingClientRect().top));
    }

    resized() {
      if (this.clientWidth && this.clientWidth !== this.drawnFor) this.draw();
    }

    // The nodes stand beside the diagram, or below it when that leaves too little room.
    draw() {
      this.drawnFor = this.clientWidth;
      const measure = ruler(this.field);
      this.stage.classList.remove("tp-stack");
      this.stage.classList.toggle("tp-stack", lab.lay(this.story, 0, measure).width > this.field.clientWidth);
      this.diagram = new lab.Diagram(this.story, this.field.clientWidth, measure);
      this.field.replaceChildren(this.diagram.head, this.diagram.svg);
      this.show();
    }

    show() {
      const { story, position } = this;
      this.diagram.show(position);
      this.dataset.position = position;
      this.scrub.value = position;
      this.scrub.setAttribute("aria-valuetext", `${lab.tr("{place} of {count}", { place: position, count: story.length })}: ${story.headline(position)}`);
      this.count.textContent = `${position} / ${story.length}`;
      for (const name of ["first", "back"]) this.buttons[name].setAttribute("aria-disabled", position === 0);
      const over = position === story.length; // a figure that was taken over goes on by itself
      for (const name of ["step", "next", "last"]) this.buttons[name].setAttribute("aria-disabled", over && !(name === "step" && this.laboratory.branch));
      this.question.show(position);
      const ahead = this.question.told === undefined ? [] : story.frames[position]?.captions || []; // the story asks after these
      renew(this.caption, ahead.length ? ahead.map(paragraph) : this.said(position));
      this.caption.classList.toggle("tp-older", position > 0 && !ahead.length && !story.hasNews(position));
      renew(this.fact, this.bare(story.frame(position)));
      this.promises();
      this.dispatchEvent(new CustomEvent("shown"));
      this.nodes.replaceChildren(...story.data.lanes.map((lane) => lab.card(story, lane, position)));
      this.follow();
    }

    bare(frame) {
      if (!frame) return [lab.element("code", "", lab.tr("{count} steps", { count: this.story.length }))];
      const time = lab.element("span", "tp-time", `${frame.time.toFixed(3)} s`);
      const parts = [time, lab.element("code", "", frame.choice.replace(/->/g, "→"))];
      if (frame.rule) parts.push(lab.element("span", "tp-why", frame.why ? `${frame.rule}: ${lab.tr(frame.why)}` : frame.rule));
      return parts;
    }

    // The invariants hold until one is refuted; then the witness stays in sight.
    promises() {
      const refuted = this.story.refuted(this.position);
      this.alarm.classList.toggle("tp-refuted", refuted.length > 0);
      const all = this.story.data.invariants.map((claim) => claim.name).join(", ");
      renew(this.alarm, refuted.length
        ? refuted.map(({ step, sentence }) => lab.element("p", "", `✗ ${lab.tr("Step {number}", { number: step })}: ${lab.tr(sentence)}`))
        : [lab.element("p", "", all && `✓ ${lab.tr("{claims} hold", { claims: all })}`)]);
    }

    // Keeps the present row and the acting node in sight, scrolling the player's own panes and never the page.
    follow() {
      const [top, bottom] = this.diagram.span(this.position);
      const room = this.field.clientHeight - 60 - this.question.box.offsetHeight;
      if (bottom > this.field.scrollTop + room) this.field.scrollTop = bottom - room + 40;
      else if (top < this.field.scrollTop) this.field.scrollTop = Math.max(0, top - 40);
      const x = this.diagram.lane(this.position), margin = Math.min(120, this.field.clientWidth / 3);
      if (x !== undefined && x > this.field.scrollLeft + this.field.clientWidth - margin) this.field.scrollLeft = x + margin - this.field.clientWidth;
      else if (x !== undefined && x < this.field.scrollLeft + margin) this.field.scrollLeft = x - margin;
      const acting = this.nodes.querySelector(".tp-acts");
      if (!acting) return;
      const frame = this.nodes.getBoundingClientRect(), card = acting.getBoundingClientRect();
      this.nodes.scrollTop += into(card.top - frame.top, card.bottom - frame.bottom);
      this.nodes.scrollLeft += into(card.left - frame.left, card.right - frame.right);
    }
  }

  // How far to scroll for something that begins so far after the beginning of its frame, and ends so far after its end.
  function into(begin, end) { return begin < 0 ? begin - 4 : Math.max(0, Math.min(begin, end + 4)); }

  // Only what is new is put in place, because a screen reader says it.
  function renew(holder, parts) {
    const same = parts.length === holder.children.length && parts.every((part, index) => part.isEqualNode(holder.children[index]));
    if (!same) holder.replaceChildren(...parts);
  }

  function paragraph(sentence) { return lab.element("p", "", sentence); }

  function name(button, label) {
    button.title = label;
    button.setAttribute("aria-label", label);
  }

  // How wide a text will be, in the page's own font. Most texts are asked for again and again.
  function ruler(element) {
    const context = document.createElement("canvas").getContext("2d");
    const family = getComputedStyle(element).fontFamily, known = [new Map(), new Map()];
    return (text, bold) => {
      const widths = known[Number(Boolean(bold))];
      if (!widths.has(text)) {
        context.font = `${bold ? "bold " : ""}12px ${family}`;
        widths.set(text, context.measureText(text).width);
      }
      return widths.get(text);
    };
  }

  if (!customElements.get("trace-player")) customElements.define("trace-player", TracePlayer);
})(window.ConsensusLab = window.ConsensusLab || {});
