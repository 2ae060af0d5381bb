// The elements of the workbench: the head, the tabs on the left, and the editor with its verdict on the right.
(function (lab) {
  "use strict";

  const { make, button, built } = lab.lesson;

  function menu(bench) {
    const { files, versions, share } = lab.lesson, summary = make("summary.work-quiet", lab.tr("More"), " ▾");
    const close = () => { made.open = false; summary.focus(); };
    const item = (name, label, act) => button(`work-${name}.work-quiet`, label, () => { close(); bench.trying(() => act(bench)); });
    const others = [...document.querySelectorAll(".md-select__link")].filter(({ lang }) => lang !== document.documentElement.lang);
    const made = make("details.work-menu", summary, make("div",
      item("versions", lab.tr("Earlier versions"), versions),
      item("reset", bench.lesson.project ? lab.tr("Reset this project") : lab.tr("Reset this exercise"), files.reset),
      bench.lesson.can_be_filled_in && !bench.work.linked && item("fill", lab.tr("Fill in from my earlier lessons"), files.fillIn),
      item("share", lab.tr("Link to this code"), share), make("hr"),
      !bench.work.linked && [item("export", lab.tr("Export all progress"), files.exportAll), item("import", lab.tr("Import progress"), lab.lesson.importing.offerAtBench), make("hr")],
      item("palette", lab.tr("Light or dark"), () => document.querySelector("[data-md-component=palette] label:not([hidden])").click()),
      others.map(({ href, lang, textContent }) => make("a.work-quiet", { href: href + location.hash, lang }, textContent)),
      make("a.work-quiet", { href: "in-the-browser.html" }, lab.tr("Help")), make("hr"), document.querySelector(".work-invitation [data-keep-offline]")));
    made.addEventListener("keydown", ({ key }) => key === "Escape" && close());
    for (const type of ["pointerdown", "focusin"]) document.addEventListener(type, ({ target }) => { if (!made.contains(target)) made.open = false; });
    return made;
  }

  function head(bench) {
    const { lesson } = bench, { files } = lab.lesson, back = lab.tr("Back to the course");
    bench.steps = lesson.exercises.map((exercise) => button("work-step", "", () => { bench.wake(); bench.choose(exercise); }));
    return make("header.work-head",
      make("div.work-row", bench.back = make("a.work-quiet", { href: "#", title: back, "aria-label": back }, "←"), bench.title = make("h1", { tabindex: -1 }, lesson.title)),
      make("nav.work-steps", { "aria-label": bench.lesson.project ? lab.tr("Stages") : lab.tr("Exercises") }, bench.steps), bench.points = make("span.work-points"),
      make("div.work-row", button("work-open.work-quiet", lab.tr("Open"), () => files.offerOpen(bench)),
        button("work-download.work-plain", lab.tr("Download"), () => files.offerDownload(bench)), menu(bench)));
  }

  function left(bench) {
    const labels = { handout: lab.tr("Handout"), task: bench.lesson.project ? lab.tr("Stage") : lab.tr("Exercise"), board: lab.tr("Board") };
    const tabs = bench.tabs = {}, panels = bench.panels = {};
    for (const [name, label] of Object.entries(labels)) {
      tabs[name] = button("work-tab", label, () => bench.showTab(name), { role: "tab", id: `tab-${name}`, "aria-controls": `panel-${name}` });
      panels[name] = make("div.work-panel.md-typeset", { role: "tabpanel", id: `panel-${name}`, "aria-labelledby": `tab-${name}`, tabindex: 0 });
    }
    const list = make("div.work-tabs", { role: "tablist" }, Object.values(tabs));
    list.addEventListener("keydown", ({ key, target }) => {
      const shown = Object.values(tabs).filter((tab) => !tab.hidden), step = { ArrowLeft: -1, ArrowRight: 1 }[key];
      const next = step && shown.at((shown.indexOf(target) + step) % shown.length);
      next?.focus();
      next?.click();
    });
    const how = lab.tr("Read this handout first; your file calls it the README. The next tab has your task and its hints. Write your code in the editor and press Run: if a test fails, the board shows how.");
    // If the page is never shown, its own text becomes the handout, with all its figures and anchors.
    if (bench.lesson.opens_on_editor) panels.handout.append(document.querySelector(".md-content__inner"));
    else panels.handout.append(!bench.lesson.opens_with_first_stage ? make("div.work-how", how) : "", built(bench.lesson.handout), button("work-primary", `${labels.task} ›`, () => bench.showTab("task")));
    const half = make("div.work-half", list, Object.values(panels));
    half.addEventListener("click", (event) => follow(bench, event));
    return half;
  }

  // A link within the handout must leave #do in the address.
  function follow(bench, event) {
    const played = event.target.closest("[data-play]"), link = event.target.closest("a[href^='#']");
    if (played) bench.play(played.dataset.play);
    if (!link || link.closest(".md-content__inner")) return;
    event.preventDefault();
    bench.showHandout(link.hash.slice(1));
  }

  function right(bench) {
    const { lesson } = bench, keys = lab.tr("{key}+Enter runs", { key: /Mac/.test(navigator.platform) ? "⌘" : "Ctrl" });
    return make("div.work-half",
      make("div.work-tabs", bench.fileTabs = make("div.work-files"), bench.saved = make("span.work-saved.work-aside")),
      bench.editor = Object.assign(make("code-editor"), { label: lab.tr("Your code"), members: lesson.members }),
      make("div.work-foot", make("div.work-bar.work-row",
        bench.runButton = button("work-run.work-primary", lab.tr("Run"), () => (bench.running ? bench.engine.grader.stop() : bench.run())),
        bench.allButton = button("work-all.work-quiet", lab.tr("Grade all"), () => bench.run(true)),
        lesson.playable && button("work-watch.work-quiet", lab.tr("Watch it"), () => bench.play("exercise.py")),
        lesson.system && !bench.work.linked && make("a.work-system.work-quiet", { href: lesson.system.address }, lesson.system.label),
        bench.state = make("span.work-state.work-aside"), make("span.work-keys.work-aside", `${keys} · ${lab.tr("Esc, then Tab leaves the editor")}`)),
      bench.verdict.box));
  }

  // Gives the workbench its elements as properties, and returns the whole.
  function layOut(bench) {
    [bench.warning, bench.notice] = ["work-warning", "work-news"].map((name) => make(`div.work-notice.${name}`, { role: "alert" }));
    bench.way = document.querySelector(".work-way");
    return make(bench.lesson.opens_on_editor ? "div.work.work-whole-file" : "div.work", head(bench), make("main", bench.way, bench.warning, bench.notice, make("div.work-halves", left(bench), right(bench))));
  }

  lab.lesson.layOut = layOut;
})(window.ConsensusLab);
