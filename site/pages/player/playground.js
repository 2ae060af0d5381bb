// The playground: a figure without a story that is taken over at once, with a choice of protocol and a switch for each fault.
(function (lab) {
  "use strict";

  // A row of buttons for each node. They do what the menus of the picture do, with one click.
  class Switches {
    constructor(laboratory) {
      this.laboratory = laboratory;
      this.rows = lab.element("div", "lab-switches");
      this.repair = this.button();
      this.repair.classList.add("lab-repair");
      this.box = lab.element("div");
      this.box.append(this.rows, this.repair);
    }

    button() {
      const made = lab.action("", "", () => made.value && this.laboratory.choose(made.value));
      return made;
    }

    row(node) {
      const made = Object.assign(lab.element("div"), { role: "group", ariaLabel: node });
      made.append(lab.element("strong", "", node), this.button(), this.button(), this.button());
      return made;
    }

    show({ offers }) {
      const nodes = this.laboratory.player.story.lanes;
      lab.listIn(this.rows, Object.fromEntries(nodes.map((node) => [node, ""])), (node) => this.row(node));
      for (const row of this.rows.children) {
        const node = row.dataset.key, [, life, pause, cut] = row.children;
        const offer = (verb) => offers.find((each) => each.node === node && each.verb === verb);
        set(life, offer("recover") ? lab.tr("Restart") : lab.tr("Crash"), offer("recover") || offer("crash"));
        set(pause, offer("resume") ? lab.tr("Resume") : lab.tr("Pause"), offer("resume") || offer("pause"));
        set(cut, lab.tr("Cut off"), offers.find(({ alone }) => alone?.includes(node)));
      }
      set(this.repair, lab.tr("Repair the network"), offers.find(({ choice }) => choice === "heal all"));
    }
  }

  // Not `disabled`, which would take the focus away.
  function set(button, words, offer) {
    if (button.textContent !== words) button.textContent = words;
    Object.assign(button, { value: offer?.choice ?? "", ariaDisabled: !offer });
    button.classList.toggle("lab-mends", ["recover", "resume", "heal"].includes(offer?.verb));
  }

  const left = new Map(); // the run that was in sight on each board that the reader has left

  // Promises whether the run has opened.
  function openBoard(laboratory, run) {
    const { branch, edits, edition } = laboratory;
    if (branch) left.set(laboratory.story, { ...branch.saved, edits, edition });
    return laboratory.take(run);
  }

  async function begin(figure) {
    const player = figure.querySelector("trace-player"), boards = figure.querySelector(".lab-boards");
    await player.ready;
    const { laboratory } = player;
    async function open(story) {
      const opened = await openBoard(laboratory, { story, ...left.get(story) });
      if (opened && !story.includes("/") && matchMedia("(prefers-reduced-motion: no-preference)").matches) player.play();
    }
    player.goRound(0);
    boards.disabled = false;
    boards.addEventListener("change", () => {
      if (!lab.needsLinkInAddress(figure)) history.replaceState(null, "", `?board=${boards.value}`);
      open(boards.value);
    });
    const asked = new URLSearchParams(location.search).get("board");
    // A chapter sends its reader here with a story, to change a rule or to check every schedule.
    const isStory = Boolean(asked?.includes("/") && lab.STORY.test(asked));
    if (isStory) boards.add(new Option(asked, asked));
    if (hasBoard(figure, asked)) boards.value = asked;
    if (!location.hash.includes("&run=")) await open(boards.value);
    if (isStory) figure.querySelector(".lab-rules")?.setAttribute("open", "");
  }

  function hasBoard(figure, name) { return [...figure.querySelectorAll(".lab-boards option")].some(({ value }) => value === name); }

  Object.assign(lab, { Switches, openBoard });
  document.querySelectorAll("figure.playground").forEach(begin);
})(window.ConsensusLab = window.ConsensusLab || {});
