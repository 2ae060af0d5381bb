// A short menu at a part of the drawing: what may happen to this message, node or link. Arrow keys move, Escape closes.
(function (lab) {
  "use strict";

  const WORDS = {
    deliver: lab.tr("deliver"), drop: lab.tr("lose"), duplicate: lab.tr("arrive twice"), delay: lab.tr("put off"),
    sync: lab.tr("write to disk"), fire: lab.tr("timer fires:"),
    submit: lab.tr("client asks:"), crash: lab.tr("crash"), recover: lab.tr("restart"), pause: lab.tr("pause"),
    resume: lab.tr("go on"),
  };
  const OF_LINKS = {
    cut: (node) => lab.tr("cut the link to {node}", { node }), heal: (node) => lab.tr("repair the link to {node}", { node }),
    reset: (node) => lab.tr("reset the connection with {node}", { node }),
  };
  let open = null;

  function closeMenu() {
    if (open) open.remove();
    open = null;
  }

  // The choice in a few words; what the heading of the menu says already is left out.
  function words({ verb, choice, node, link }) {
    if (link && OF_LINKS[verb]) return OF_LINKS[verb](link[1]);
    const rest = node ? choice.split(" ").slice(2).join(" ").replace(/\(.*$/, "") : "";
    return `${WORDS[verb] || verb} ${rest}`.trim();
  }

  function openMenu(figure, element, offers, name, choose) {
    closeMenu();
    const box = open = lab.element("div", "lab-menu");
    box.setAttribute("role", "menu");
    box.setAttribute("aria-label", name);
    box.append(lab.element("strong", "", name), ...offers.map((offer) => {
      const item = lab.element("button", offer.fault ? "lab-fault" : "", words(offer));
      Object.assign(item, { type: "button", title: offer.choice });
      item.setAttribute("role", "menuitem");
      item.addEventListener("click", () => { closeMenu(); choose(offer.choice); });
      return item;
    }));
    figure.append(box);
    place(box, figure, element.querySelector("text") || element);
    box.querySelector("button").focus({ preventScroll: true });
    box.addEventListener("keydown", (event) => move(box, event));
  }

  function place(box, figure, at) {
    const around = figure.getBoundingClientRect(), label = at.getBoundingClientRect();
    box.style.left = `${Math.max(4, Math.min(label.left - around.left, around.width - box.offsetWidth - 4))}px`;
    box.style.top = `${label.bottom - around.top + 4}px`;
  }

  function move(box, event) {
    const items = [...box.querySelectorAll("button")], on = items.indexOf(document.activeElement);
    const to = { ArrowDown: (on + 1) % items.length, ArrowUp: (on + items.length - 1) % items.length }[event.key];
    if (event.key === "Escape") closeMenu();
    if (to !== undefined) { event.preventDefault(); items[to].focus(); }
    event.stopPropagation();
  }

  document.addEventListener("click", (event) => { if (open && !open.contains(event.target)) closeMenu(); });
  Object.assign(lab, { openMenu, closeMenu });
})(window.ConsensusLab = window.ConsensusLab || {});
