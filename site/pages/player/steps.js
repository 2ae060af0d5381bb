// The steps of a figure: the space-time diagram, the state of each node beside it, and what the last step was.
(function (lab) {
  "use strict";

  class Steps {
    constructor(player) {
      this.player = player;
      this.field = lab.focusable("tp-field");
      this.field.addEventListener("click", (event) => this.clicked(event));
      this.nodes = lab.focusable("tp-nodes");
      this.nodes.setAttribute("aria-label", lab.tr("State of the nodes"));
      this.stage = lab.element("div", "tp-stage");
      this.stage.append(this.field, this.nodes);
      this.fact = lab.element("div", "tp-fact");
      this.alarm = lab.element("div", "tp-alarm");
      this.alarm.setAttribute("role", "status");
      this.marks = lab.element("span", "tp-marks");
      this.marks.setAttribute("aria-hidden", "true");
      const { held } = player.dataset, band = held ? `  ▨ ${lab.tr("{field} held", { field: held })}` : "";
      this.legend = lab.element("div", "tp-legend", `${lab.tr("● arrives  ■ reaches the disk  ◆ timer  ▶ client  ✗ crash or loss  ★ decides")}${band}`);
    }

    get story() { return this.player.story; }

    clicked(event) {
      const inside = event.target.closest(".tp-diagram");
      if (!inside) return;
      this.player.stop();
      this.player.go(this.story.first + this.diagram.at(event.clientY - inside.getBoundingClientRect().top));
    }

    // The nodes stand beside the diagram, or below it when that leaves too little room. The slider has a mark for each sentence.
    draw() {
      const { story } = this, measure = ruler(this.field);
      this.drawnFor = this.player.clientWidth;
      this.stage.classList.remove("tp-stack");
      this.stage.classList.toggle("tp-stack", lab.lay(story, 0, measure).width > this.field.clientWidth);
      this.diagram = new lab.Diagram(story, this.field.clientWidth, measure);
      this.field.replaceChildren(this.diagram.head, this.diagram.svg);
      this.marks.replaceChildren(...story.frames.flatMap((frame, index) => {
        if (!frame.captions.length) return [];
        const made = lab.element("i", "");
        made.style.left = `${(100 * (story.first + index)) / story.total}%`;
        return [made];
      }));
    }

    show() {
      const { story } = this, position = this.player.position - story.first;
      if (this.diagram?.story !== story || this.drawnFor !== this.player.clientWidth) this.draw();
      this.diagram.show(position);
      lab.renew(this.fact, [...this.bare(story.frame(position)), ...this.prints(story.frame(position))]);
      this.promises(position);
      this.nodes.replaceChildren(...story.data.lanes.map((lane) => lab.card(story, lane, position)));
      this.follow(position);
    }

    words(step) {
      const position = step - this.story.first;
      const older = position > 0 && !this.story.hasNews(position);
      return this.story.caption(position).map((text) => lab.coloured(older ? "tp-older" : "", text));
    }

    // The step as the laboratory writes it, and what the rule says of itself.
    bare(frame) {
      if (!frame) return [lab.element("code", "", lab.tr("{count} steps", { count: this.story.total }))];
      const time = lab.element("span", "tp-time", `${frame.time.toFixed(3)} s`);
      const parts = [time, lab.element("code", "", (frame.shown ?? frame.choice).replace(/->/g, "→"))];
      if (frame.rule) parts.push(lab.element("span", "tp-why", frame.why ? `${frame.rule}: ${lab.tr(frame.why)}` : frame.rule));
      return parts;
    }

    // What a student's code has printed. If any step prints, all keep the room, so that the diagram does not jump.
    prints(frame) {
      if (!this.story.frames.some(({ printed }) => printed?.length)) return [];
      const lines = (frame?.printed ?? []).map((line) => `> ${line}`);
      return [Object.assign(lab.element("samp", "tp-printed", lines.join("\n")), { tabIndex: 0 })];
    }

    // The invariants hold until one is refuted; then the witness stays in sight. A cast may have claims that this story
    // never puts to the test, such as those of a lock, so the claims that hold are not named.
    promises(position) {
      const refuted = this.story.refuted(position);
      const holds = lab.tr("No invariant has been violated so far");
      const now = (holdsAgain) => (holdsAgain ? lab.tr("It holds again now.") : lab.tr("It does not hold now."));
      this.alarm.classList.toggle("tp-refuted", refuted.length > 0);
      lab.renew(this.alarm, refuted.length
        ? refuted.map(({ step, sentence, holdsAgain }) => lab.element("p", "", `✗ ${lab.tr("Step {number}", { number: step })}: ${lab.tr(sentence)} ${now(holdsAgain)}`))
        : [lab.element("p", "", this.story.data.invariants.length ? `✓ ${holds}` : "")]);
    }

    // Keeps the present row and the acting node in sight, scrolling the player's own panes and never the page.
    follow(position) {
      const [top, bottom] = this.diagram.span(position);
      const room = this.field.clientHeight - 44;
      if (bottom > this.field.scrollTop + room) this.field.scrollTop = bottom - room + Math.min(40, room / 4);
      else if (top < this.field.scrollTop) this.field.scrollTop = Math.max(0, top - 40);
      const x = this.diagram.lane(position), margin = Math.min(120, this.field.clientWidth / 3);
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

  lab.Steps = Steps;
})(window.ConsensusLab = window.ConsensusLab || {});
