// A short menu at a part of the picture: what may happen to this node, this message or the network. Arrow keys move,
// Escape closes. The words of the offers come from consensus_lab/site/browser/offers.py.
(function (lab) {
  "use strict";

  let open = null; // {box, opener}

  function closeMenu(within = document) {
    if (!within.contains(open?.box ?? null)) return;
    open.box.remove();
    open = null;
  }

  // Closes the menu without a choice, and returns whether one was open.
  function leaveMenu() {
    if (!open?.box.isConnected) return false;
    open.opener.focus({ preventScroll: true });
    closeMenu();
    return true;
  }

  function item(className, words, act) {
    const made = lab.action(className, words, act);
    made.setAttribute("role", "menuitem");
    return made;
  }

  // Offers that are `fine` wait behind "more".
  function openMenu(figure, opener, offers, name, choose) {
    closeMenu();
    const box = lab.element("div", "lab-menu");
    open = { box, opener };
    box.setAttribute("role", "menu");
    box.setAttribute("aria-label", name);
    const take = (choice) => { closeMenu(); choose(choice); };
    const entry = (offer) => Object.assign(item(offer.fault ? "lab-fault" : "", offer.words, () => take(offer.choice)), { title: offer.choice });
    const fine = offers.filter((offer) => offer.fine).map(entry);
    box.append(lab.element("strong", "", name), ...offers.filter((offer) => !offer.fine).map(entry));
    const more = item("lab-more", lab.tr("more …"), (event) => {
      event.stopPropagation();
      more.replaceWith(...fine);
      fine[0].focus();
    });
    if (fine.length) box.append(more);
    figure.append(box);
    place(box, figure, opener.querySelector("text") || opener);
    box.querySelector("button").focus({ preventScroll: true });
    box.addEventListener("keydown", (event) => move(box, event));
  }

  // Below what was clicked, or above it where the figure ends too soon.
  function place(box, figure, at) {
    const around = figure.getBoundingClientRect(), label = at.getBoundingClientRect();
    const below = label.bottom - around.top + 4, above = label.top - around.top - box.offsetHeight - 4;
    box.style.left = `${Math.max(4, Math.min(label.left - around.left, around.width - box.offsetWidth - 4))}px`;
    box.style.top = `${below + box.offsetHeight > around.height ? Math.max(4, above) : below}px`;
  }

  function move(box, event) {
    const items = [...box.querySelectorAll("button")], on = items.indexOf(document.activeElement);
    const to = { ArrowDown: (on + 1) % items.length, ArrowUp: (on + items.length - 1) % items.length }[event.key];
    if (event.key === "Escape") { event.preventDefault(); leaveMenu(); } // or a dialog around the figure would close, too
    if (to !== undefined) { event.preventDefault(); items[to].focus(); }
    event.stopPropagation();
  }

  document.addEventListener("click", (event) => { if (open && !open.box.contains(event.target)) closeMenu(); });
  Object.assign(lab, { openMenu, closeMenu, leaveMenu });
})(window.ConsensusLab = window.ConsensusLab || {});
