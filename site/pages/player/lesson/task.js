// The tab "Exercise": what to do, hints that open one at a time, after passing the solution, and the calls to use.
// If a project's stage has parts, the tab lists them with their ticks, and shows only the text of the first open one.
(function (lab) {
  "use strict";

  const { make, button, fill, built } = lab.lesson;

  /** @typedef {{number: string, title: string, html: string}} Part */
  /** @typedef {{title: string, part: string, html: string}} Hint */

  class Task {
    hints = make("div", { "aria-live": "polite" });
    offers = make("div.work-row");
    solution = make("div.work-solution", { tabindex: -1 });
    /** @type {any} The board on which a prediction or a game is answered. */
    clicks = null;
    #ticks = make("ol.work-parts");
    #failure = make("div.work-row.work-first-failure", { "aria-live": "polite" });
    #text = make("div");
    /** @type {Part | undefined} */
    #shownPart;
    #shownOffers = "";
    #keyOfShownHints = "";

    /** @param {any} bench */
    constructor(bench) {
      const { lesson, exercise } = bench;
      this.bench = bench;
      this.exercise = exercise;
      /** @type {Part[]} */
      this.parts = exercise.parts;
      if (this.parts.length === 0) {
        this.#text = exercise.task ? built(exercise.task) : make("p", make("a", { href: "#handout-the-stages" }, lab.tr("The handout describes it.")));
      }
      const values = { number: lesson.exercises.indexOf(exercise) + 1, count: lesson.exercises.length };
      const place = lesson.project ? lab.tr("Stage {number} of {count}", values) : lab.tr("Exercise {number} of {count}", values);
      const name = exercise.warmUp ? lab.tr("{name} (warm-up)", { name: exercise.name }) : exercise.name;
      const how = exercise.kind === "game" && make("div.work-how", lab.tr("You don't need to type here. Click each step below the board, and it is written into your file."));
      const calls = exercise.calls && make("div.work-calls", make("h3", lab.tr("What you can use")), built(exercise.calls));
      fill(bench.panels.task, make("p.work-aside", `${place} · ${name}`), make("h2", exercise.question), this.#placeToClick(), how,
        this.parts.length > 0 && [this.#ticks, this.#failure], this.#text, this.hints, this.offers, this.solution, calls);
      bench.panels.task.scrollTop = 0;
      this.show();
    }

    /** A prediction or a game needs Python. If the reader has not asked for that yet, a button stands in for it. */
    #placeToClick() {
      if (this.exercise.kind === "code") return null;
      const open = () => {
        this.clicks = new lab.lesson.Clicks(this.bench);
        return this.clicks.box;
      };
      if (this.bench.engine.started || this.bench.mayPrefetch) return open();
      /** @type {HTMLElement} */
      const consent = button("work-answer.work-primary", lab.tr("Answer it here"), () => consent.replaceWith(open()));
      return consent;
    }

    get #mark() { return this.bench.work.record.marks[this.exercise.name]; }

    /** How many of the first parts have ever passed together. */
    get reached() { return this.#mark?.reached ?? 0; }

    /** @param {number} reachedBefore */
    partOpenedSince(reachedBefore) { return this.reached > reachedBefore ? this.parts[this.reached] : undefined; }

    /**
     * Above the text of a part that has just opened, says in one line how the code so far fails it.
     * @param {any} test the first one that fails, or nothing to remove the line
     */
    showFailure(test) {
      if (test?.status !== "fail" || test.number !== this.parts[this.reached]?.number) return fill(this.#failure);
      const { bench } = this;
      const watch = () => {
        const title = lab.tr("Failed test: {name}", { name: test.run.title });
        const run = lab.lesson.drawTrace(bench.panels.board, bench.engine.grader, { ...test.run, title, step: 0 });
        bench.showBoard(run, lab.tr("Failing run"), lab.tr("Press Next to go through the run."));
      };
      const sentence = lab.tr("Your code: {failure}", { failure: test.summary });
      fill(this.#failure, make("span.work-bad", "✗ ", lab.lesson.withCode(sentence)), test.run && button("work-watch-failure.work-plain", lab.tr("Watch this run"), watch));
    }

    /** The solution of a project is one for all stages, so it waits for all that a browser can grade. */
    get isSolved() {
      /** @type {{name: string}[]} */
      const needed = this.bench.lesson.project ? this.bench.required : [this.exercise];
      return needed.every(({ name }) => this.bench.work.record.marks[name]?.passed);
    }

    show() {
      this.clicks?.follow();
      if (this.parts.length > 0) this.#showParts();
      this.#showHints();
    }

    #showParts() {
      const ticks = this.#mark?.ticks ?? [];
      // Once all parts have been written, the open one is the first that fails now.
      const open = this.parts[this.reached] ?? this.parts.find((_, index) => !ticks[index]) ?? this.parts.at(-1);
      const isCurrent = lab.passes.isCurrent(this.bench.work.record, this.exercise.name, this.bench.files);
      const [sign, meaning] = isCurrent ? ["✓", lab.tr("Passed")] : ["?", lab.tr("Passed, but changed since")];
      fill(this.#ticks, this.parts.map((part, index) => {
        const tick = ticks[index] ? make("span.work-good", { role: "img", "aria-label": meaning, title: meaning }, sign) : make("span", "·");
        return make("li", { "aria-current": part === open && "step" }, tick, `${part.number} ${part.title}`);
      }));
      if (open === this.#shownPart) return;
      this.#shownPart = open;
      fill(this.#text, built(open.html));
      this.bench.panels.task.scrollTop = 0;
    }

    #showHints() {
      /** @type {Hint[]} */
      const all = this.exercise.hints;
      const part = all.some((hint) => hint.part) ? this.#shownPart?.number : undefined;
      const hints = all.filter((hint) => !part || !hint.part || hint.part === part);
      const key = part ?? this.exercise.name; // The terminal counts hints under the same keys.
      const count = this.bench.work.record.hints[key] ?? 0;
      const offers = `${key} ${count} ${this.isSolved}`;
      if (offers === this.#shownOffers) return;
      this.#shownOffers = offers;
      if (key !== this.#keyOfShownHints) fill(this.hints);
      this.#keyOfShownHints = key;
      for (const { title, html } of hints.slice(this.hints.children.length, count)) {
        this.hints.append(make("div.work-hint", make("strong", title), built(html)));
      }
      const reveal = () => {
        this.bench.work.change((/** @type {any} */ record) => { record.hints[key] = count + 1; });
        this.offers.scrollIntoView({ block: "nearest" });
      };
      const label = lab.tr("Show hint {number} of {count}", { number: count + 1, count: hints.length });
      fill(this.offers, count < hints.length && button("work-more.work-plain", label, reveal), this.isSolved && this.solutionButton());
    }

    /** The name under which the site has this exercise's solution, unless the teacher withholds it. */
    get #nameOfSolution() {
      const { project, exercises } = this.bench.lesson;
      return (project ? exercises[0] : this.exercise).name;
    }

    solutionButton() {
      const isOnSite = this.bench.lesson.solutions.includes(this.#nameOfSolution);
      return isOnSite && button("work-solve.work-plain", lab.tr("Show the solution"), () => this.bench.trying(() => this.solve()));
    }

    async solve() {
      const { name } = this.bench.lesson;
      const solutions = await lab.fetchStory(`${name}.solutions`, `work/${name}.solutions.js`);
      const html = solutions[this.#nameOfSolution];
      fill(this.solution, make("h3", lab.tr("One solution")), html ? built(html) : make("p", lab.tr("This site does not include the solution. Ask your teacher.")));
      this.bench.showTab("task");
      this.solution.focus();
      this.solution.scrollIntoView();
    }
  }

  lab.lesson.Task = Task;
})(window.ConsensusLab);
