// A story: one exported trace, and the state of everything at each position. Position 0 is before the first step.
// It draws nothing and knows no protocol. Of a long run it may be a part: the steps after number `first` of `total`.
(function (lab) {
  "use strict";

  class Story {
    constructor(data) {
      this.data = data;
      this.frames = data.frames;
      this.first = data.first ?? 0;
      this.total = data.total ?? data.frames.length;
      this.lanes = data.lanes.map((lane) => lane.id);
      this.states = [data.start];
      for (const frame of data.frames) this.states.push({ ...this.states[this.states.length - 1], ...frame.states });
      this.arrows = gather(data.sent, data.frames);
      this.unfolded = new Set(); // nodes whose whole state is shown
    }

    get length() { return this.frames.length; }

    frame(position) { return position ? this.frames[position - 1] : null; }

    state(node, position) { return this.states[position][node]; }

    before(node, position) { return this.states[Math.max(position - 1, 0)][node]; }

    // What the story says after so many steps. A frame has the narration that comes before its step.
    news(position) { return position < this.length ? this.frames[position].captions : this.data.closing; }

    hasNews(position) { return this.news(position).length > 0; }

    // The newest narration up to this position.
    caption(position) {
      for (let at = position; at >= 0; at--) if (this.hasNews(at)) return this.news(at);
      return position ? [] : [lab.tr("Take the first step: the button with one arrow, or the right arrow key.")];
    }

    // The next position with a new sentence; the end if there is none.
    nextNews(position) {
      const next = this.frames.findIndex((frame, index) => index > position && frame.captions.length);
      return next < 0 ? this.length : next;
    }

    decisions(node, position) {
      const made = [...this.data.decided ?? [], ...this.frames.slice(0, position).flatMap((frame) => frame.decisions)];
      return [...new Set(made.filter((decision) => decision.node === node).map((decision) => decision.value))];
    }

    // Everything refuted so far, also before the first frame: {step, sentence, holdsAgain}.
    refuted(position) {
      return this.data.failures.flatMap(({ witness, changes }) => {
        const past = changes.filter((step) => step <= this.first + position);
        return past.length ? [{ step: past[0], sentence: witness, holdsAgain: past.length % 2 === 0 }] : [];
      });
    }

    // What the step was, as one line of text.
    headline(position) {
      const frame = this.frame(position);
      return frame ? frame.shown ?? frame.choice : lab.tr("Before the first step");
    }
  }

  // Every message once: from the row it was sent in (-1: when all were switched on, before the first step) to the row it
  // arrived or was lost in (null: still in flight).
  function gather(begun, frames) {
    const arrows = new Map(begun.map((arrow) => [arrow.id, { ...arrow, sent: -1, ended: null, lost: false }]));
    frames.forEach((frame, row) => {
      for (const id of frame.arrived) Object.assign(arrows.get(id) || {}, { ended: row, lost: false });
      for (const id of frame.lost) Object.assign(arrows.get(id) || {}, { ended: row, lost: true });
      for (const arrow of frame.sent) arrows.set(arrow.id, { ...arrow, sent: row, ended: null, lost: false });
    });
    return [...arrows.values()].map((arrow) => ({ ...arrow, text: `${arrow.label} ${arrow.facts || ""}`.trim() }));
  }

  // State.READY reads READY, None and an empty text read an empty set sign.
  function plain(value) {
    if (value === "None" || value === "''") return "∅";
    const name = /^[A-Z]\w*\.([A-Z][A-Z0-9_]*)$/.exec(value);
    return name ? name[1] : value;
  }

  // Commit(T1) reads Commit.
  function kind(value) { return value.replace(/^(\w+) .*$|\(.*$/s, "$1"); }

  Object.assign(lab, { Story, plain, kind });
})(window.ConsensusLab = window.ConsensusLab || {});
