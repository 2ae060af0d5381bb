// A figure that a reader takes over: the picture takes choices, every other choice is a branch, and each run is kept.
// Python has the runs (consensus_lab/site/browser/live_story.py), and sends each of them whole for the player to show.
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
      player.querySelector(".tp-tools").append(this.button);
      player.addEventListener("shown", () => { lab.closeMenu(); if (this.branch) this.trying(() => this.handles.renew()); });
    }

    get branch() { return this.branches && this.branches[this.on]; }

    get story() { return this.player.dataset.story; }

    // What is in sight, as Python names it.
    get place() { return this.player.view === "board" ? { round: this.player.round } : { step: this.player.position }; }

    async take() {
      this.player.stop();
      this.button.textContent = lab.tr("Starting Python …");
      this.button.disabled = true;
      try {
        const { taken, edits } = this.linked || { taken: null, edits: {} };
        const { cover } = this.player;
        await this.open(taken, edits, this.linked ? null : this.place);
        this.panel.schedules.fromHere.checked = !cover; // the cover shows a late round, and the reader has not chosen it
        this.button.remove();
        this.note?.remove();
        this.player.focusPicture();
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

    send(question, options) {
      const edited = Object.keys(question.edits || this.edits).length > 0;
      return lab.python.ask({ figure: this.figure.id, story: this.story, ...question }, { edited, ...options });
    }

    // Asks about the run in sight. A Python that had to be started again is first told the rules and that run.
    async ask(question, options) {
      const { branch } = this;
      await lab.python.start();
      const { life } = lab.python;
      if (this.life !== life) await this.send({ ask: "open", edits: this.edits, taken: [] });
      this.life = life;
      if (branch.life !== life) {
        Object.assign(branch, kept(await this.send({ ask: "follow", taken: takenIn(branch) })));
        if (branch === this.branch) this.put(this.on, { step: this.player.position });
      }
      return this.send({ run: branch.run, place: this.place, ...question }, options);
    }

    // What goes wrong is said below the picture.
    async trying(act) {
      try { return await act(); }
      catch (error) { return this.say(error.message, error.line); }
    }

    // Takes these steps, or the story's, by these rules.
    async open(taken, edits, place) {
      const answer = await this.send({ ask: "open", edits, taken, taught: lab.taught(this.figure) });
      const { stopped, differs } = answer, edited = Object.keys(edits).length > 0;
      this.life = lab.python.life;
      this.edits = edits;
      this.wanted = stopped ? taken || this.wanted : null; // tried again after the next change of a rule
      this.branches = [{ name: edited ? lab.tr("with your rules") : lab.tr("the story"), ...kept(answer) }];
      this.on = 0;
      this.handles ||= new lab.Handles(this);
      this.panel ||= new lab.Panel(this, answer);
      this.panel.editor.mark();
      this.panel.schedules.show();
      this.put(0, differs || (stopped ? null : place));
      if (!stopped?.line) this.panel.reveal();
      if (stopped?.line) this.say(stopped.why, stopped.line);
      else if (differs) this.say(lab.tr("Here your rule first makes a difference. Go on to see what follows."));
      else if (stopped) this.say(lab.tr("From here on it goes another way: '{choice}' is not possible. {why}", stopped));
      else this.say(edited ? lab.tr("Your rule is in force. Step through the run, or check every schedule.") : "");
    }

    // Shows a branch at a place, or at its end.
    put(on, place) {
      this.on = on;
      const { data, deck } = this.branch, last = deck.rounds.length - 1;
      const round = Math.min(place ? place.round ?? deck.round_of[place.step] ?? last : last, last);
      const step = Math.min(place?.step ?? deck.rounds[round].cursor, data.frames.length);
      this.player.tell(data, step, deck, round);
      this.panel.tabs();
    }

    say(text, line) { this.panel?.say(text, line); }

    // Takes a choice; without one, what happens by itself. In the middle of a run it begins a new branch.
    async choose(choice, place = this.place) {
      if (this.choosing) return; // a key that is held down
      if (choice && this.branch.data.frames[place.step]?.choice === choice) { this.player.go(place.step + 1); return; }
      this.choosing = true;
      await this.trying(async () => {
        const answer = await this.ask({ ask: "take", choice, place });
        if (!answer) return this.say(lab.tr("Nothing more happens by itself."));
        this.wanted = null;
        this.panel.schedules.fromHere.checked = true;
        const on = this.branches.findIndex(({ run, life }) => run === answer.run && life === lab.python.life);
        if (on >= 0) Object.assign(this.branches[on], kept(answer));
        else this.branches.push({ name: lab.tr("branch {number}", { number: this.branches.length }), ...kept(answer) });
        this.put(on >= 0 ? on : this.branches.length - 1, answer.place);
        if (choice) this.player.focusPicture(); // the menu that had the focus is gone
        return this.say("");
      });
      this.choosing = false;
    }

    edit(edits) {
      return this.trying(() => this.open(this.wanted || takenIn(this.branch), edits, this.wanted ? null : this.place));
    }

    // A counterexample is one more branch. It opens where it leaves the run in sight.
    async search(bound, fromHere, tell) {
      const answer = await this.ask({ ask: "search", bound, ...(fromHere ? {} : { place: { step: 0 } }) }, { tell });
      if (answer.data) {
        this.branches.push({ name: lab.tr("counterexample"), ...kept(answer) });
        this.put(this.branches.length - 1, answer.place);
        this.say(lab.tr("This run breaks the claim."));
        this.panel.reveal();
        this.player.act("play");
      }
      return answer;
    }
  }

  function kept({ run, data, deck }) { return { run, data, deck, life: lab.python.life, offers: new Map() }; }

  function takenIn(branch) { return branch.data.frames.map((frame) => [frame.choice, frame.time]); }

  function action(className, text, act) {
    const made = Object.assign(lab.element("button", className, text), { type: "button" });
    made.addEventListener("click", act);
    return made;
  }

  Object.assign(lab, { Laboratory, action });
})(window.ConsensusLab = window.ConsensusLab || {});
