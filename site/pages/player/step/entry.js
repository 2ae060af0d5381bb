// Defines <lesson-step>, <lesson-ending> and <own-system>, whose HTML comes from consensus_lab/site/workbench/step_html.py.
// Their scripts are loaded only by a page that has one. If that fails, the page keeps the HTML, which is complete.
(function (lab) {
  "use strict";

  const SCRIPTS = ["work.bundle.js", "step.bundle.js"]; // site/mkdocs.yml lists their files
  lab.step = {};

  /** @param {"Card" | "Ending" | "System"} viewName */
  function elementFor(viewName) {
    return class extends HTMLElement {
      /** @type {Promise<void> | undefined} */
      ready;
      /** @type {any} */
      view;

      connectedCallback() { this.ready ??= this.#open(); }

      async #open() {
        const facts = JSON.parse(this.dataset.facts ?? "");
        this.dataset.state = "loading";
        try {
          // An ending also reports on the chapter's other lessons.
          const fetching = [facts.lesson, ...(facts.lessons ?? [])].map((name) => lab.fetchStory(name, `work/${name}.js`));
          const [lessons] = await Promise.all([Promise.all(fetching), ...SCRIPTS.map(lab.loadScript)]);
          const [desk] = lessons.map(lab.step.deskFor);
          this.view = new lab.step[viewName](this, facts, desk);
          this.dataset.state = "ready";
        } catch (error) {
          delete this.dataset.state;
          console.error(error);
        }
      }
    };
  }

  customElements.define("lesson-step", elementFor("Card"));
  customElements.define("lesson-ending", elementFor("Ending"));
  customElements.define("own-system", elementFor("System"));

  // The cards change their heights as they open, so the offset that a browser restores after a reload is another place.
  const PLACE_KEY = `consensus-lab:${location.pathname}:place`;

  function rememberPlace() {
    const places = [...document.querySelectorAll(".step")].map((step) => ({ id: step.id, box: step.getBoundingClientRect() }));
    const inSight = places.find(({ box }) => box.bottom > innerHeight / 3 && box.top < innerHeight);
    try {
      if (places.length > 0) sessionStorage.setItem(PLACE_KEY, inSight?.id ?? "");
    } catch {
      // The storage is forbidden, so the browser's own offset has to do.
    }
  }

  async function returnToPlace() {
    const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
    if (navigation?.type !== "reload") return;
    const step = document.getElementById(sessionStorage.getItem(PLACE_KEY) ?? "");
    await Promise.all([...document.querySelectorAll(".step > *")].map((/** @type {any} */ card) => card.ready));
    step?.scrollIntoView({ behavior: "instant" });
  }

  addEventListener("pagehide", rememberPlace);
  addEventListener("load", () => returnToPlace().catch(() => {}));
})(window.ConsensusLab);
