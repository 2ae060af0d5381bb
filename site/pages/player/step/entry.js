// Defines <lesson-step>, <lesson-ending> and <own-system>, whose HTML comes from consensus_lab/site/workbench/step_html.py.
// Their scripts are loaded only by a page that has one. If that fails, the page keeps the HTML, which is complete.
(function (lab) {
  "use strict";

  const SCRIPTS = [
    "code/source.js",
    ...["parts", "work", "marks", "files", "versions", "drawing", "clicks", "own-runs"].map((name) => `lesson/${name}.js`),
    ...["methods", "desk", "runs", "story", "turn", "report", "writing", "clicking", "card", "ending", "system"].map((name) => `step/${name}.js`),
  ];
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
          const [lesson] = await Promise.all([lab.fetchStory(facts.lesson, `work/${facts.lesson}.js`), ...SCRIPTS.map(lab.loadScript)]);
          this.view = new lab.step[viewName](this, facts, lab.step.deskFor(lesson));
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
})(window.ConsensusLab);
