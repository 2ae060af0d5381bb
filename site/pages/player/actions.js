// What a reader can do to a run besides the choices in its picture: type a request, try an experiment, or start anew.
// The elements stay in place while a run plays, so that none is replaced under a finger or loses the focus.
(function (lab) {
  "use strict";

  const LONGEST = 200; // characters of a line, as in consensus_lab/scenarios/free/typed.py
  const SETTINGS = { // the parameters of casts in plain words; any other is shown by its name
    servers: lab.tr("Servers"), participants: lab.tr("Participants"), acceptors: lab.tr("Acceptors"), clients: lab.tr("Clients"),
    proposers: lab.tr("Proposers"), variant: lab.tr("Variant"), prefer: lab.tr("In a partition, keep"), level: lab.tr("Isolation level"),
    work: lab.tr("Workload"), retry: lab.tr("Retry"), nack: lab.tr("Acceptors report a rejection"), accept_quorum: lab.tr("Votes needed to choose a value"),
    reads: lab.tr("Reads use"), snapshot_every: lab.tr("Entries between snapshots"), observers: lab.tr("Server that only observes"),
    application: lab.tr("Replicated data"), window: lab.tr("Writes kept for a DIFF"), store: lab.tr("Storage"),
    pre_vote: "PreVote", members: lab.tr("Members"),
  };
  const VALUES = {
    "accept_quorum=0": lab.tr("any majority"), "observers=": "–", "reads=no": "–", "reads=yes": lab.tr("a read index"),
    "snapshot_every=0": lab.tr("no snapshots"), "members=0": lab.tr("all, no changes"), "members=4": lab.tr("four at first"),
  };

  class Requests {
    constructor(laboratory) {
      this.laboratory = laboratory;
      this.node = Object.assign(lab.element("select", "lab-receiver"), { ariaLabel: lab.tr("Who gets the request") });
      this.line = Object.assign(lab.element("input", "lab-line"), { ariaLabel: lab.tr("A request of your own"), maxLength: LONGEST, spellcheck: false, autocomplete: "off", autocapitalize: "off" });
      this.form = lab.element("form", "lab-row lab-typed");
      this.form.append(this.node, this.line, Object.assign(lab.element("button", "lab-send", lab.tr("Send")), { type: "submit" }));
      this.form.addEventListener("submit", (event) => { event.preventDefault(); this.send(); });
      this.examples = lab.element("div", "lab-row lab-examples");
      this.experiments = lab.element("div", "lab-row lab-experiments");
      this.box = lab.element("div", "lab-requests");
      this.box.append(this.form, this.examples, this.experiments);
    }

    // An empty field sends the example that it shows.
    async send() {
      const text = this.line.value.trim() || this.line.placeholder;
      if (await this.laboratory.change({ ask: "experiment", text, node: this.node.value })) this.line.value = "";
    }

    // A proposer keeps its first value, so a new one is asked for that at once: a value typed later would need yet another.
    tryOut(text) {
      if (text !== "add" || !this.newcomer) return this.laboratory.change({ ask: "experiment", text });
      this.node.value = this.newcomer;
      this.line.focus();
      this.laboratory.say(lab.tr("Type the value of the new proposer, and press Enter."));
    }

    show({ receivers, examples, experiments, newcomer, leader }) {
      this.newcomer = newcomer;
      const takes = Object.keys(receivers).length > 0, many = takes && examples.length > 1 ? examples : [];
      this.form.hidden = !takes;
      this.box.hidden = !takes && !Object.keys(experiments).length;
      this.line.placeholder = examples[0] ?? "";
      listIn(this.node, receivers, (node) => new Option("", node));
      // The reader's own choice holds until another server leads.
      if (leader && leader !== this.leader) this.node.value = this.leader = leader;
      listIn(this.examples, Object.fromEntries(many.map((text) => [text, text])), (text) => lab.action("", "", () => { this.line.value = text; this.line.focus(); }));
      listIn(this.experiments, experiments, (text) => lab.action("", "", () => this.tryOut(text)));
    }
  }

  class Anew {
    constructor(laboratory, { size, variants, titles = {} }) {
      const counts = size && Array.from({ length: size.most - size.least + 1 }, (_, index) => String(size.least + index));
      this.usual = size?.count;
      this.nodes = size && choice("nodes", counts);
      this.variants = Object.entries(variants).map(([word, values]) => choice(word, values, titles[word]));
      this.box = lab.element("div", "lab-row lab-anew");
      if (size) this.box.append(labelled(SETTINGS[size.word] || lab.tr("Nodes"), this.nodes));
      const start = () => laboratory.anew(this.nodes && Number(this.nodes.value), this.variants.filter((field) => field.selectedIndex).map(({ name, value }) => `${name}=${value}`));
      this.box.append(lab.action("lab-start", lab.tr("Start over"), start));
      if (laboratory.free) this.box.addEventListener("change", start);
      if (!laboratory.free || !this.variants.length) return;
      this.more = lab.element("div", "lab-row lab-variants");
      this.more.append(...this.variants.map((field) => labelled(SETTINGS[field.name] ?? field.name, field)));
      this.toggle = lab.action("lab-unfold", lab.tr("Variants"), () => this.unfold(this.more.hidden));
      this.box.append(this.toggle, this.more);
      this.unfold(false);
    }

    unfold(open) {
      this.more.hidden = !open;
      this.toggle.ariaExpanded = open;
    }

    // The fields say how the run in sight has begun.
    show({ nodes = this.usual, variants = [] }) {
      if (this.nodes) this.nodes.value = nodes;
      if (this.more && variants.length) this.unfold(true);
      for (const field of this.variants) field.selectedIndex = Math.max(0, [...field.options].findIndex(({ value }) => variants.includes(`${field.name}=${value}`)));
    }
  }

  function choice(name, values, titles = {}) {
    const made = Object.assign(lab.element("select"), { name });
    made.append(...values.map((value) => new Option(VALUES[`${name}=${value}`] ?? titles[value] ?? value, value)));
    return made;
  }

  function labelled(words, field) {
    const made = lab.element("label", "", `${words} `);
    made.append(field);
    return made;
  }

  // Gives `holder` one child for each key of `texts`, and keeps those that it has.
  function listIn(holder, texts, make) {
    for (const child of [...holder.children]) if (!Object.hasOwn(texts, child.dataset.key)) child.remove();
    Object.entries(texts).forEach(([key, text], index) => {
      const child = [...holder.children].find((each) => each.dataset.key === key) || holder.insertBefore(make(key), holder.children[index]);
      child.dataset.key = key;
      if (text && child.textContent !== text) child.textContent = text;
    });
  }

  Object.assign(lab, { Requests, Anew, listIn });
})(window.ConsensusLab = window.ConsensusLab || {});
