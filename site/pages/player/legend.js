// The legend of all marks, as a dialog that every figure can open. consensus_lab/site/figures.py draws its entries.
(function (lab) {
  "use strict";

  let dialog = null;

  async function openLegend() {
    const { marks } = await lab.fetchStory("legend", "figures/legend.js");
    dialog ||= document.body.appendChild(made(marks));
    if (!dialog.open) dialog.showModal();
  }

  function made(marks) {
    const box = Object.assign(lab.element("dialog", "tp-key md-typeset"), { ariaLabel: lab.tr("What the marks mean") });
    const head = lab.element("div", "tp-key-head"), list = lab.element("ul");
    head.append(lab.element("h2", "", lab.tr("What the marks mean")), lab.action("", lab.tr("Close"), () => box.close()));
    for (const [sample, meaning] of marks) {
      list.appendChild(Object.assign(lab.element("li"), { innerHTML: sample })).append(meaning);
    }
    const boxes = lab.tr("What a box and its colour mean depends on the protocol: the last line of each picture says it.");
    box.append(head, list, lab.element("p", "", boxes), lab.element("p", "", lab.tr("Arrow keys move by rounds, space plays, e shows the steps.")));
    box.addEventListener("keydown", (event) => event.stopPropagation()); // the theme and the slides have keys of their own
    return box;
  }

  lab.openLegend = openLegend;
})(window.ConsensusLab = window.ConsensusLab || {});
