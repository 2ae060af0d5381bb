// The legend of all marks, as a dialog that every figure can open. consensus_lab/site/figures.py draws its entries.
(function (lab) {
  "use strict";

  let dialog = null;

  async function openLegend() {
    const { marks } = await lab.fetchStory("legend", "figures/legend.js");
    dialog ||= document.body.appendChild(made(marks));
    if (!dialog.open) dialog.showModal();
  }

  function listed(marks) {
    const list = lab.element("ul");
    for (const [sample, meaning] of marks) list.appendChild(Object.assign(lab.element("li"), { innerHTML: sample })).append(meaning);
    return list;
  }

  function made(marks) {
    const box = Object.assign(lab.element("dialog", "tp-key md-typeset"), { ariaLabel: lab.tr("What the marks mean") });
    const head = lab.element("div", "tp-key-head");
    head.append(lab.element("h2", "", lab.tr("What the marks mean")), lab.action("", lab.tr("Close"), () => box.close()));
    const boxes = lab.tr("The meaning of a box and its color depends on the protocol. Press Details to see it in the picture's last line.");
    box.append(head, listed(marks), lab.element("p", "", boxes), lab.element("p", "", lab.tr("Arrow keys move by rounds, space plays, d shows details, e shows the steps.")));
    box.addEventListener("keydown", (event) => event.stopPropagation()); // the theme and the slides have keys of their own
    return box;
  }

  const place = document.querySelector(".legend[data-marks]"); // on "Figures and their controls"
  if (place) lab.fetchStory("legend", "figures/legend.js").then(({ marks }) => place.append(listed(marks)));

  lab.openLegend = openLegend;
})(window.ConsensusLab = window.ConsensusLab || {});
