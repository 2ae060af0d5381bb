// What the board's tab shows of the student's own code: the picture of a failure, a run in which a wrong rule does harm,
// and the free board of a finished lesson. Python answers in consensus_lab/site/browser/grading/own_runs.py.
// A step shows the same. So a `bench` needs only `engine`, `files`, and `showOnBoard(label, ...parts)`, and to search
// for harm also `work`.
(function (lab) {
  "use strict";

  const { make, button, fill, shapesOf, showRun } = lab.lesson;
  const OWN_RUNS = "consensus_lab.site.browser.grading.own_runs";
  const NARROWEST_FOR_THREE_PANELS = 560; // pixels

  /**
   * Calls a function of own_runs.py on these files.
   * @param {any} bench
   * @param {Record<string, string>} files
   * @param {string} name
   * @param {object} values
   * @returns {Promise<any>}
   */
  function call(bench, files, name, values = {}) {
    const { grader, foreign } = bench.engine;
    return grader.call(`${OWN_RUNS}:${name}`, { files, foreign, ...values });
  }

  /**
   * Waits for Python, and lets `show` put its answer into the holder. An answer that comes after the student has
   * moved on is dropped.
   * @param {HTMLElement} holder
   * @param {string} waiting what the holder says meanwhile
   * @param {Promise<any>} request
   * @param {(answer: any) => unknown} show
   */
  async function showAnswer(holder, waiting, request, show) {
    fill(holder, make("p", { role: "status" }, waiting));
    holder.scrollIntoView({ block: "nearest" });
    try {
      const answer = await request;
      if (holder.isConnected) await show(answer);
    } catch (error) {
      if (error instanceof DOMException && error.name === "AbortError") return fill(holder);
      const reason = error instanceof Error ? error.message : String(error);
      fill(holder, make("p", { role: "status" }, lab.tr("This run cannot be drawn: {reason}", { reason })));
    }
  }

  /** @param {any} player */
  function playUnlessMotionIsReduced(player) {
    if (matchMedia("(prefers-reduced-motion: no-preference)").matches) player.play();
  }

  /** @type {WeakMap<object, () => void>} For each grader that is searching for harm, the function that stops it. */
  const searches = new WeakMap();

  /**
   * Searches for a run in which the rule in these files does harm. An edit ends the search with an AbortError.
   * @param {any} bench @param {Record<string, string>} files @param {string} exercise
   */
  async function searchForHarm(bench, files, exercise) {
    const { work, engine: { grader } } = bench;
    stopSearch(grader);
    const filesAtStart = work.files;
    const stopIfEdited = () => { if (!lab.lesson.same(filesAtStart, work.files)) stop(); };
    function forget() {
      work.removeEventListener("changed", stopIfEdited);
      if (searches.get(grader) === stop) searches.delete(grader);
    }
    function stop() {
      forget();
      grader.stop();
    }
    searches.set(grader, stop);
    work.addEventListener("changed", stopIfEdited);
    try {
      return await call(bench, files, "harm", { exercise });
    } finally {
      forget();
    }
  }

  /** A grader works on one request at a time, so a verdict would have to wait for the search. @param {any} grader */
  function stopSearch(grader) {
    searches.get(grader)?.();
  }

  /** Whether to offer that search. An error in the rule would end each run too early. @param {any} exercise @param {any} test */
  function mayFindHarm(exercise, test) {
    return exercise.isSearchable && test.status === "fail" && test.written && !test.has_raised;
  }

  /** Draws the three panels of a failed test. @param {HTMLElement} holder it must be on the page @param {any} picture */
  function drawComparison(holder, picture) {
    const isWide = holder.clientWidth >= NARROWEST_FOR_THREE_PANELS;
    holder.innerHTML = shapesOf(isWide ? picture.wide : picture.narrow);
  }

  /**
   * Shows the three panels of a failed test on a lesson's page, and offers its runs below them.
   * @param {any} bench
   * @param {any} test
   * @param {Record<string, string>} files the files that were graded
   */
  function showFailure(bench, test, files) {
    const picture = make("div.work-comparison");
    const holder = make("div");

    const isWholeRun = test.picture.is_whole_run && test.run;

    /** A whole run opens at its start, and a small case where it fails. */
    function showFailingRun() {
      const title = lab.tr("Failed test: {name}", { name: test.run.title });
      const request = lab.lesson.drawTrace(holder, bench.engine.grader, { ...test.run, title, step: isWholeRun ? 0 : test.run.step });
      return showAnswer(holder, lab.tr("Drawing the run …"), request, async (run) => {
        await showRun(holder, run);
        holder.scrollIntoView({ block: "nearest" });
      });
    }

    function showHarm() {
      const request = searchForHarm(bench, files, test.exercise);
      return showAnswer(holder, lab.tr("Searching for a run in which your rule does harm …"), request, async (found) => {
        if (!found.deck) return fill(holder, make("p", { role: "status" }, found.sentence));
        const player = await showRun(holder, { ...found, title: lab.tr("A whole run with your rule") });
        holder.scrollIntoView({ block: "nearest" });
        playUnlessMotionIsReduced(player);
      });
    }

    const exercise = bench.lesson.exercises.find((/** @type {any} */ { name }) => name === test.exercise);
    const offers = make("div.work-row.work-offers",
      !isWholeRun && mayFindHarm(exercise, test) && button("work-harm.work-primary", lab.tr("Run it until it breaks"), showHarm),
      test.run && button(`work-case.${isWholeRun ? "work-primary" : "work-plain"}`, lab.tr("Step through this case"), showFailingRun));
    bench.showOnBoard(lab.tr("What went wrong"), picture, offers, holder);
    drawComparison(picture, test.picture);
  }

  // The playground's laboratory, but it asks the lesson's Python, in which the student's files are.
  class OwnLaboratory extends lab.Laboratory {
    /**
     * @param {any} player
     * @param {any} bench
     * @param {Record<string, string>} files
     * @param {number} number that of an exercise which runs on this board
     */
    constructor(player, bench, files, number) {
      super(player);
      this.bench = bench;
      this.files = files;
      this.exerciseNumber = number;
    }

    /** @param {object} request */
    async send(request) {
      const question = { figure: this.figure.id, rendition: this.player.board.rendition, ...request };
      const answer = await call(this.bench, this.files, "board_answer", { number: this.exerciseNumber, question });
      // The student's code, or a stranger's, has run in that Python. So its pictures may have only shapes, and no style.
      if (answer?.deck) {
        answer.deck.rounds = answer.deck.rounds.map((/** @type {object} */ round) => lab.withPictures(round, shapesOf));
      }
      return answer;
    }

    // The lesson's Python says so itself if it has forgotten this board.
    async remind() {}

    // In a chapter with steps, `lab.python.life` changes with each request of this board, although its runs are kept.
    get pythonLife() { return 0; }
  }

  /**
   * Opens the free board on the student's own rules.
   * @param {any} bench
   * @param {string} label such as "Run my Raft"
   * @param {number} number that of an exercise which runs on the board
   */
  function showOwnBoard(bench, label, number) {
    const { files } = bench;
    const holder = make("div.work-own");
    bench.showOnBoard(label, holder);
    const request = call(bench, files, "first_picture", { number });
    return showAnswer(holder, lab.tr("Drawing the run …"), request, async (start) => {
      const player = await showRun(holder, start);
      if (start.notice) holder.prepend(make("p.work-bad", { role: "status" }, start.notice));
      const { figure } = player;
      figure.id = "own-board";
      figure.classList.add("playground");
      // The playground's panel fills in these parts. Here the menu of protocols and the command are hidden.
      figure.prepend(make("div.lab-head.lab-panel", make("select.lab-boards")));
      figure.append(make("div.story-command", make("code")));
      player.laboratory = new OwnLaboratory(player, bench, files, number);
      await player.laboratory.take({ story: "exercise.py" });
    });
  }

  Object.assign(lab.lesson, { drawComparison, mayFindHarm, searchForHarm, stopSearch, showFailure, showOwnBoard });
})(window.ConsensusLab);
