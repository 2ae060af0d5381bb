// A figure that a reader takes over: the drawing takes choices, every other choice is a branch, and each run is kept.
(function (lab) {
  "use strict";

  const TAKE = lab.tr("Take over here");

  class Laboratory {
    constructor(player) {
      this.player = player;
      this.figure = player.closest("figure");
      this.edits = {}; // the reader's rules: {"Acceptor.promise": source}
      this.button = lab.action("lab-take", TAKE, () => this.take());
      this.button.title = lab.tr("Runs the simulator in your browser. The first time 7 MB are loaded.");
      player.querySelector(".tp-controls").append(this.button);
      player.addEventListener("shown", () => { lab.closeMenu(); this.offer().catch((error) => this.say(error.message)); });
    }

    get branch() { return this.branches && this.branches[this.on]; }

    get story() { return this.player.dataset.story; }

    async take() {
      const recorded = this.player.story.data.frames, { position } = this.player;
      this.player.stop();
      this.button.textContent = lab.tr("Starting Python …");
      this.button.disabled = true;
      try {
        const { frames, edits } = this.linked || { frames: recorded, edits: {} };
        await this.open(frames, edits, this.linked ? frames.length : position);
        this.button.remove();
      } catch (error) {
        this.button.textContent = TAKE;
        this.button.disabled = false;
        this.refuse(error.message);
      }
    }

    refuse(reason) {
      if (!this.note) {
        this.note = lab.element("p", "lab-note");
        this.player.querySelector(".tp-controls").after(this.note);
      }
      this.note.textContent = lab.tr("The simulator does not start here: {reason}. On your own machine: consensus-lab play {story}", { reason, story: this.story });
    }

    ask(question, options) { return lab.python.ask({ figure: this.figure.id, ...question }, options); }

    opening(frames, edits) {
      const taken = frames.map((frame) => [frame.choice, frame.time]);
      return this.ask({ ask: "open", story: this.story, edits, taken }, { patience: 30000 });
    }

    // Takes these steps again, by the rules as they are now.
    async open(frames, edits, position) {
      const answer = await this.opening(frames, edits);
      this.life = lab.python.life;
      this.edits = edits;
      answer.data.frames.forEach((frame, index) => { frame.captions = frames[index].captions || []; });
      this.wanted = answer.stopped ? frames : null; // tried again after the next change of a rule
      if (!this.panel) this.panel = new lab.Panel(this, answer.rules);
      this.branches = [{ name: lab.tr("the story"), data: answer.data, moments: answer.moments }];
      this.offers = new Map([[answer.moments.at(-1), answer.offers]]);
      this.put(0, Math.min(position, answer.data.frames.length));
      const { stopped } = answer;
      this.say(stopped ? lab.tr("From here on it goes another way: '{choice}' is not possible. {why}", stopped) : "", stopped && stopped.line);
    }

    put(on, position) {
      this.on = on;
      this.player.tell(this.branch.data, position);
      this.panel.tabs();
    }

    say(text, line) { if (this.panel) this.panel.say(text, line); }

    // Underlines what can be chosen at the moment that is shown.
    async offer() {
      if (!this.branch) return;
      const { player } = this, moment = this.branch.moments[player.position];
      if (!this.offers.has(moment)) this.offers.set(moment, await this.ask({ ask: "offers", moment }));
      const offers = this.offers.get(moment);
      player.field.querySelectorAll(".tp-arrow").forEach((element, index) => {
        const arrow = player.story.arrows[index], flying = element.classList.contains("tp-flying");
        const mine = flying ? offers.filter(({ message, link }) => message === arrow.id || (link && link[0] === arrow.from && link[1] === arrow.to)) : [];
        this.choosable(element, mine, lab.tr("{label} from {from} to {to}", arrow));
      });
      player.diagram.head.removeAttribute("aria-hidden");
      player.diagram.head.querySelectorAll(".tp-lane").forEach((element) => {
        const name = element.textContent, mine = offers.filter(({ node, link }) => node === name || (link && link[0] === name));
        element.classList.toggle("lab-due", mine.some((offer) => offer.node && !offer.fault));
        this.choosable(element, mine, name);
      });
    }

    choosable(element, offers, name) {
      const can = offers.length > 0;
      element.classList.toggle("lab-choice", can);
      for (const [key, value] of Object.entries({ role: "button", tabindex: 0, "aria-haspopup": "menu", "aria-label": name }))
        if (can) element.setAttribute(key, value); else element.removeAttribute(key);
      // Without preventDefault the key that opens the menu would also press the menu's first button.
      const open = (event) => { event.preventDefault(); event.stopPropagation(); lab.openMenu(this.figure, element, offers, name, (choice) => this.choose(choice)); };
      element.onclick = can ? open : null;
      element.onkeydown = can ? (event) => { if (event.key === "Enter" || event.key === " ") open(event); } : null;
    }

    // Takes a choice; without one, what happens by itself. In the middle of a run it begins a new branch.
    async choose(choice) {
      const { branch } = this, at = this.player.position, { frames } = branch.data;
      this.wanted = null;
      if (choice && at < frames.length && frames[at].choice === choice) return this.player.go(at + 1);
      try {
        await this.again();
        const answer = await this.ask({ ask: "take", moment: branch.moments[at], choice });
        if (!answer) return this.say(lab.tr("Nothing more happens by itself."));
        this.offers.set(answer.moment, answer.offers);
        const data = { ...branch.data, frames: [...frames.slice(0, at), answer.frame], closing: [] };
        const next = { name: branch.name, data, moments: [...branch.moments.slice(0, at + 1), answer.moment] };
        if (at === frames.length) this.branches[this.on] = next;
        else this.branches.push({ ...next, name: lab.tr("branch {number}", { number: this.branches.length }) });
        this.put(at === frames.length ? this.on : this.branches.length - 1, at + 1);
        this.player.field.focus({ preventScroll: true }); // the menu that had the focus is gone
        this.say("");
      } catch (error) { this.say(error.message, error.line); }
    }

    // After Python had to be ended, tells the new one the run that is shown.
    async again() {
      if (this.life === lab.python.life) return;
      const answer = await this.opening(this.branch.data.frames, this.edits);
      this.branch.moments = answer.moments;
      this.offers.clear();
      this.life = lab.python.life;
    }

    async edit(edits) {
      const frames = this.wanted || this.branch.data.frames;
      try { await this.open(frames, edits, this.wanted ? frames.length : this.player.position); }
      catch (error) { this.say(error.message, error.line); }
    }

    async search(bound, fromHere) {
      await this.again();
      const moment = fromHere ? this.branch.moments[this.player.position] : 0;
      const tell = ({ states, depth }) => this.say(lab.tr("{count} states, {depth} steps deep …", { count: states.toLocaleString("en"), depth }));
      const answer = await this.ask({ ask: "search", bound, moment }, { patience: 20000, tell });
      if (answer.data) {
        this.branches.push({ name: lab.tr("counterexample"), data: answer.data, moments: answer.moments });
        this.put(this.branches.length - 1, 0);
      }
      this.say(`${answer.finding}. ${lab.tr("{count} states", { count: answer.states.toLocaleString("en") })}; ${answer.bound}`);
    }
  }

  function action(className, text, act) {
    const made = Object.assign(lab.element("button", className, text), { type: "button" });
    made.addEventListener("click", act);
    return made;
  }

  Object.assign(lab, { Laboratory, action });
})(window.ConsensusLab = window.ConsensusLab || {});
