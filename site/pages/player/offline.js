// The button "Keep offline", at the foot of each page and in each element with the attribute data-keep-offline; and the
// notice that a new build has arrived.
(function (lab) {
  "use strict";

  const copy = lab.offlineCopy;
  const element = (tag, properties) => Object.assign(document.createElement(tag), properties);
  const places = [];
  let shown = -1, outdated = false;

  function show(state, sentence, label, action) {
    for (const { place, status, button, cancel, bar } of places) {
      cancel.hidden = state !== "offered";
      place.dataset.keepOffline = state;
      status.textContent = sentence;
      bar.hidden = state !== "saving";
      Object.assign(button, { textContent: label, onclick: action });
      button.setAttribute("aria-disabled", !action); // a disabled button would lose the keyboard's focus
    }
  }

  async function showState(problem = "") {
    const state = await copy.state().catch(() => "none");
    if (["none", "begun", "other"].includes(state)) return show(state, problem, lab.tr("Keep offline"), offer);
    show(state, problem || lab.tr("The whole course works offline in this browser, in this language."), lab.tr("Remove the offline copy"), () => copy.remove().then(() => showState()));
    if (state === "newer") announce(lab.tr("A new version of the course is ready. Your work on the lessons will be kept."),
      element("button", { type: "button", textContent: lab.tr("Load it"), onclick: copy.useNewer }));
  }

  function announce(sentence, ...offers) {
    const notice = document.querySelector(".new-build") ?? document.body.appendChild(element("aside", { className: "new-build" }));
    notice.setAttribute("aria-label", lab.tr("A new version"));
    notice.setAttribute("aria-live", "polite");
    notice.replaceChildren(sentence, ...offers, element("button", { type: "button", textContent: lab.tr("Later"), onclick: () => notice.remove() }));
  }

  function sayOutdated(more = lab.tr("It is being saved.")) {
    outdated = true;
    announce(`${lab.tr("This page is from your offline copy, and the site has a newer version.")} ${more}`);
  }

  function reason(error) {
    if (!isSecureContext) return lab.tr("A browser can save a site for offline use only if its address begins with https.");
    if (!navigator.serviceWorker || ["SecurityError", "NotSupportedError"].includes(error.name))
      return lab.tr("This browser does not let the site store anything. Is this a private window?");
    if (error.name === "QuotaExceededError") return lab.tr("The browser has no room for the course. Free some disk space, and try again.");
    if (error.name === "BuildChanged") return lab.tr("The site is being updated. Try again in a few minutes.");
    if (error.name === "FileMissing") return lab.tr("One of the course's files is missing from the server ({file}).", { file: error.message });
    return lab.tr("The download was interrupted. It will resume where it stopped when you try again.");
  }

  function progress(done, total) {
    const percent = 5 * Math.floor(20 * done / total); // each new value is drawn and read aloud, and there are thousands of files
    if (percent === shown) return;
    shown = percent;
    show("saving", lab.tr("Saving the course: {percent}% of {size} MB", { percent, size: Math.ceil(total / 1e6) }), lab.tr("Keep offline"), null);
    for (const { bar } of places) bar.value = done / total;
  }

  // `asked`: by a click. Otherwise a missing network is no news: that is what the copy is for.
  async function keep(asked) {
    let problem = "";
    try {
      await copy.keep(asked, progress, sayOutdated);
    } catch (error) {
      if (outdated) sayOutdated(reason(error));
      if (asked || error.name !== "TypeError") problem = reason(error);
    }
    shown = -1;
    const isAsking = ["measuring", "offered"].includes(places[0]?.place.dataset.keepOffline); // an update must not withdraw the offer
    if (!isAsking) await showState(problem);
  }

  // Nothing is downloaded before the reader has seen the sizes.
  async function offer() {
    const building = lab.tr("Your computer is building the whole site first, which takes a few minutes. You will then see the size.");
    show("measuring", lab.isBuiltOnDemand ? building : lab.tr("One moment …"), lab.tr("Keep offline"), null);
    try {
      if (!navigator.serviceWorker) throw new DOMException("", "NotSupportedError");
      const bytes = await copy.sizes(), size = Math.ceil(bytes.downloaded / 1e6), stored = Math.ceil(bytes.stored / 1e6);
      const sentence = lab.tr("This saves the whole course in this language. The download is at most {size} MB. Your offline copy is compressed, and will take about {stored} MB.", { size, stored });
      show("offered", sentence, lab.tr("Download {size} MB", { size }), begin);
    } catch (error) {
      await showState(error.name === "TypeError" ? lab.tr("The site cannot be reached. Check the connection, and try again.") : reason(error));
    }
  }

  function begin() {
    navigator.storage?.persist?.().catch(() => {});
    show("saving", "", lab.tr("Keep offline"), null);
    return keep(true);
  }

  async function start() {
    const foot = element("div");
    foot.dataset.keepOffline = "";
    document.querySelector(".md-footer-meta__inner")?.append(foot);
    for (const place of document.querySelectorAll("[data-keep-offline]")) {
      const cancel = element("button", { type: "button", textContent: lab.tr("Not now"), onclick: () => { parts.button.focus(); showState(); } });
      const parts = { button: element("button", { type: "button" }), cancel, status: element("span"), bar: element("progress") };
      parts.status.setAttribute("role", "status");
      parts.bar.setAttribute("aria-label", lab.tr("Keep offline"));
      place.replaceChildren(...Object.values(parts));
      places.push({ place, ...parts });
    }
    show("", "", lab.tr("Keep offline"), offer);
    await showState();
    addEventListener("online", refresh);
    await refresh();
  }

  async function refresh() {
    if (await copy.state().catch(() => "none") !== "none") await keep(false);
  }

  // When another build takes over, every open page loads again, so that none runs its old scripts on new files.
  function followBuild(workers) {
    let served = workers?.controller;
    workers?.addEventListener("controllerchange", () => {
      if (served && workers.controller && !copy.serveOneBuild(served, workers.controller)) location.reload();
      served = workers.controller;
    });
  }

  if (location.protocol === "file:") return; // such pages are offline already
  addEventListener("DOMContentLoaded", start);
  followBuild(navigator.serviceWorker);
})(window.ConsensusLab = window.ConsensusLab || {});
