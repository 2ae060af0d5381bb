// The tab "Exercise": what to do, hints that open one at a time, after passing the solution, and the calls to use.
(function (lab) {
  "use strict";

  const { make, button, fill, built } = lab.lesson;

  class Task {
    constructor(bench) {
      const { lesson, exercise } = bench, values = { number: lesson.exercises.indexOf(exercise) + 1, count: lesson.exercises.length };
      const place = lesson.project ? lab.tr("Stage {number} of {count}", values) : lab.tr("Exercise {number} of {count}", values);
      const name = exercise.warmUp ? lab.tr("{name} (warm-up)", { name: exercise.name }) : exercise.name;
      const words = exercise.task ? built(exercise.task) : make("p", make("a", { href: "#handout-the-stages" }, lab.tr("The handout describes it.")));
      Object.assign(this, { bench, exercise, hints: make("div", { "aria-live": "polite" }), offers: make("div.work-row"), solution: make("div.work-solution", { tabindex: -1 }) });
      const isClicked = exercise.kind !== "code", needsConsent = isClicked && !bench.engine.started && !bench.mayPrefetch;
      this.clicks = isClicked && !needsConsent ? new lab.lesson.Clicks(bench) : null;
      const open = needsConsent && button("work-answer.work-primary", lab.tr("Answer it here"), () => {
        this.clicks = new lab.lesson.Clicks(bench);
        open.replaceWith(this.clicks.box);
      });
      const how = exercise.kind === "game" && make("div.work-how", lab.tr("You don't need to type here. Click each step below the board, and it is written into your file."));
      const calls = exercise.calls && make("div.work-calls", make("h3", lab.tr("What you can use")), built(exercise.calls));
      fill(bench.panels.task, make("p.work-aside", `${place} · ${name}`), make("h2", exercise.question),
        open, this.clicks?.box, how, words, this.hints, this.offers, this.solution, lesson.outlook && make("p.work-outlook.work-aside", lesson.outlook), calls);
      bench.panels.task.scrollTop = 0;
      this.show();
    }

    // The solution of a project is one for all stages, so it waits for all that a browser can grade.
    get isSolved() {
      const { bench } = this, needed = bench.lesson.project ? bench.required : [this.exercise];
      return needed.every(({ name }) => bench.work.record.marks[name]?.passed);
    }

    show() {
      const { name, hints } = this.exercise, count = this.bench.work.record.hints[name] ?? 0, state = `${count} ${this.isSolved}`;
      this.clicks?.follow();
      if (state === this.state) return;
      this.state = state;
      this.hints.append(...hints.slice(this.hints.children.length, count).map(({ title, html }) => make("div.work-hint", make("strong", title), built(html))));
      const more = () => {
        this.bench.work.change((record) => { record.hints[name] = count + 1; });
        this.offers.scrollIntoView({ block: "nearest" });
      };
      fill(this.offers, count < hints.length && button("work-more.work-plain", lab.tr("Show hint {number} of {count}", { number: count + 1, count: hints.length }), more),
        this.isSolved && this.solutionButton());
    }

    solutionButton() { return button("work-solve.work-plain", lab.tr("Show the solution"), () => this.bench.trying(() => this.solve())); }

    async solve() {
      const { name, project, exercises } = this.bench.lesson, all = await lab.fetchStory(`${name}.solutions`, `work/${name}.solutions.js`);
      const html = all[(project ? exercises[0] : this.exercise).name];
      fill(this.solution, make("h3", lab.tr("One solution")), html ? built(html) : make("p", lab.tr("This site does not include the solution. Ask your teacher.")));
      this.bench.showTab("task");
      this.solution.focus();
      this.solution.scrollIntoView();
    }
  }

  lab.lesson.Task = Task;
})(window.ConsensusLab);
