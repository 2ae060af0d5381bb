// The parts of a figure that take choices: nodes and arrows on the board or in the diagram of steps, and a row of
// buttons for what no picture shows: the network, the messages in flight, and nodes that the board leaves out.
(function (lab) {
  "use strict";

  const LISTED = 6; // messages in flight; the others wait behind a button

  class Handles {
    constructor(laboratory) {
      this.laboratory = laboratory;
      this.player = laboratory.player;
      this.row = lab.element("div", "lab-row lab-handles");
    }

    async offersAt(place) {
      const { offers } = this.laboratory.branch, key = JSON.stringify(place);
      if (!offers.has(key)) offers.set(key, await this.laboratory.ask({ ask: "offers", place }));
      return offers.get(key);
    }

    async renew() {
      const { place } = this.laboratory, turn = this.turn = {};
      const now = await this.offersAt(place);
      if (turn !== this.turn) return; // the reader has gone on meanwhile
      const before = place.round ? await this.offersAt({ round: place.round - 1 }) : { offers: [], flight: [] };
      if (turn !== this.turn) return;
      if ("round" in place) this.onBoard(now, before, place); else this.onDiagram(now);
      this.list(now, LISTED);
      this.laboratory.panel.offer(now);
    }

    // An arrow that has arrived in this round was in flight before it. To lose it, the run branches there.
    onBoard(now, before, place) {
      const { field } = this.player.board;
      field.querySelector("svg.board").setAttribute("role", "group");
      for (const node of field.querySelectorAll("[data-node]")) {
        this.choosable(node, at(now, node.dataset.node), node.dataset.node);
        // A node's name and its other words are parts of their own. The keyboard needs no further stop at them.
        for (const part of field.querySelectorAll(`[data-of="${CSS.escape(node.dataset.node)}"]:not([data-node])`)) {
          part.classList.toggle("lab-of-choice", Boolean(node.onclick));
          part.onclick = node.onclick;
        }
      }
      for (const arrow of field.querySelectorAll(".arrow[data-fate]")) {
        const { from, to, name, fate } = arrow.dataset, [then, where] = fate === "flying" ? [now, place] : [before, { round: place.round - 1 }];
        const message = fate !== "lost" && then.flight.find((each) => each.from === from && each.to === to && each.name === name);
        if (!message) continue;
        const way = arrow.querySelector("path.way");
        if (way && !arrow.querySelector(".lab-hit")) arrow.prepend(widened(way));
        this.choosable(arrow, of(then, message.id).filter((offer) => offer.fault), heading(message), where);
      }
    }

    onDiagram(now) {
      const { player } = this;
      player.field.querySelectorAll(".tp-arrow").forEach((element, index) => {
        const arrow = player.story.arrows[index];
        this.choosable(element, element.classList.contains("tp-flying") ? of(now, arrow.id) : [], heading(arrow));
      });
      player.diagram.head.removeAttribute("aria-hidden");
      for (const lane of player.diagram.head.querySelectorAll(".tp-lane")) {
        const offers = at(now, lane.textContent).map((offer) => ({ ...offer, fine: offer.fine && offer.fault }));
        lane.classList.toggle("lab-due", offers.some((offer) => ["sync", "fire"].includes(offer.verb)));
        this.choosable(lane, offers, lane.textContent);
      }
    }

    list(now, most) {
      const { player } = this, drawn = (name) => player.view !== "board" || player.board.field.querySelector(`[data-node="${CSS.escape(name)}"]`);
      const network = now.offers.filter((offer) => offer.network).sort((one, other) => one.fault - other.fault);
      const parts = [
        ...player.story.lanes.filter((name) => !drawn(name)).map((name) => this.handle("lab-node", name, at(now, name), name)),
        this.handle("lab-network", lab.tr("Network"), network, lab.tr("Network")),
        lab.element("span", "", now.flight.length ? lab.tr("In flight:") : lab.tr("No message is in flight.")),
        ...now.flight.slice(0, most).map((message) => this.handle("lab-message", `${message.from} → ${message.to} ${message.label}`, of(now, message.id), heading(message))),
      ];
      if (now.flight.length > most) parts.push(lab.action("", lab.tr("{count} more", { count: now.flight.length - most }), () => { this.list(now, Infinity); this.row.children[parts.length - 1].focus(); }));
      const focused = this.row.contains(document.activeElement) && document.activeElement;
      this.row.replaceChildren(...parts);
      if (!focused) return;
      // The focus goes to the new button with the same words. A message may have arrived, and then it has none.
      const successor = parts.find((part) => part.matches("button:enabled") && part.textContent === focused.textContent);
      if (successor) successor.focus({ preventScroll: true }); else player.focusPicture();
    }

    handle(className, text, offers, name) {
      const made = Object.assign(lab.element("button", className, text), { type: "button", disabled: !offers.length });
      this.choosable(made, offers, name);
      return made;
    }

    choosable(element, offers, name, place) {
      const can = offers.length > 0, { laboratory } = this;
      element.classList.toggle("lab-choice", can);
      let label = element.matches(".lab-message, [data-node]") ? {} : { "aria-label": name }; // these show their own names
      // Voice control finds a button by the words that it shows, so an arrow's token is its name.
      if (element.matches(".arrow")) {
        element.removeAttribute("aria-label");
        if (element.textContent.trim()) label = { "aria-description": name };
      }
      for (const [key, value] of Object.entries({ role: "button", tabindex: 0, "aria-haspopup": "menu", ...label }))
        if (can) element.setAttribute(key, value); else element.removeAttribute(key);
      // Without preventDefault the key that opens the menu would also press the menu's first button.
      const open = (event) => {
        event.preventDefault();
        event.stopPropagation();
        lab.openMenu(laboratory.figure, element, offers, name, (choice) => {
          this.player.focusPicture(); // the menu that had the focus is gone
          laboratory.choose(choice, place);
        });
      };
      element.onclick = can ? open : null;
      element.onkeydown = can ? (event) => { if (event.key === "Enter" || event.key === " ") open(event); } : null;
    }
  }

  function at({ offers }, name) { return offers.filter(({ node }) => node === name); }

  function of({ offers }, id) { return offers.filter(({ message }) => message === id); }

  function heading(message) { return lab.tr("{label} from {from} to {to}", message); }

  // An unseen line that is broad enough for a finger.
  function widened(way) {
    const hit = document.createElementNS(way.namespaceURI, "path");
    hit.setAttribute("d", way.getAttribute("d"));
    hit.setAttribute("class", "lab-hit");
    return hit;
  }

  lab.Handles = Handles;
})(window.ConsensusLab = window.ConsensusLab || {});
