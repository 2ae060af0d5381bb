// The verdict below the editor: passed, or one failure at a time, whose run is on the board.
(function (lab) {
  "use strict";

  const { make, button, fill, listing, withCode } = lab.lesson;

  class Verdict {
    constructor(bench) {
      this.bench = bench;
      this.box = make("div.work-verdict", { role: "status", tabindex: -1 });
    }

    clear() {
      fill(this.box);
      this.box.tabIndex = -1;
      this.bench.editor.markLine(null);
      this.bench.showBoard(null);
    }

    put(heading, beside, ...parts) {
      fill(this.box, make("div.work-row", make("div.work-heading", this.about && make("div.work-about.work-aside", this.about), heading),
        make("strong.work-old", lab.tr("The code has changed since then.")), beside), ...parts);
      Object.assign(this.box, { tabIndex: 0, scrollTop: 0 });
      this.bench.editor.showCursor(); // the editor has become lower
    }

    none(error) {
      Object.assign(this, { files: this.bench.files, about: null });
      if (error.name === "AbortError") this.put(make("h2", lab.tr("Stopped")));
      else this.put(make("h2", lab.tr("Not graded")), null, make("p", error.message));
    }

    // `graded` are the exercises that were asked for. Among several, a failed extra stage is no failure, unless it is unsafe.
    show(report, files, graded, reachedBefore = Infinity) {
      const { bench } = this, counted = graded.filter(({ extra }) => !extra || graded.length === 1);
      const tests = report.tests.filter((test) => counted.some(({ name }) => name === test.exercise)), failed = report.failures.filter((test) => tests.includes(test) || test.unsafe);
      const sum = (values) => lab.storage.rounded(values.reduce((total, value) => total + value, 0));
      const installed = bench.needsInstalling(counted);
      const points = lab.tr("{earned} of {points} points", { earned: sum(tests.map((test) => test.earned)), points: sum(tests.map((test) => test.points)) });
      const first = failed.find((test) => test.written) ?? failed[0], about = graded.find(({ name }) => graded.length === 1 || name === first?.exercise);
      const isTyping = !lab.lesson.same(files, bench.files), named = about && (graded.length === 1 || first.status !== "error");
      if (named && about !== bench.exercise && !isTyping) bench.choose(about); // it moves the cursor
      const all = bench.lesson.project ? lab.tr("All stages") : lab.tr("All exercises");
      this.about = [graded.length > 1 && all, named && bench.nameOf(about)].filter(Boolean).join(" · ");
      Object.assign(this, { report, files, points, installed: installed && make("p.work-aside", installed, " ", lab.tr("A browser cannot start them. Hand in your work as it is, and your teacher's grader will also run those tests.")) });
      const newPart = first && graded.length === 1 && about === bench.exercise && bench.task.partOpenedSince(reachedBefore);
      if (newPart) this.nextPart(newPart, () => this.show(report, files, graded));
      else if (first) this.failure(distinct(failed.filter((test) => test.exercise === first.exercise && test.written === first.written)), 0);
      else if (!tests.length) this.put(make("h2", lab.tr("Not graded")), null, this.installed);
      else this.success(tests);
    }

    // The next part fails only because it is not written yet, so its text helps more than its failure.
    nextPart({ number, title }, showFailure) {
      const heading = make("h2.work-good", `✓ ${lab.tr("On to part {number}", { number })}`);
      this.put(heading, button("work-why.work-plain", lab.tr("See how it fails now"), showFailure), make("p", title));
      this.bench.showTab("task");
    }

    success(tests) {
      const { bench } = this, { exercises } = bench.lesson, open = bench.required.filter((each) => ["open", "failed"].includes(bench.markOf(each)));
      const next = open.find((each) => exercises.indexOf(each) > exercises.indexOf(bench.exercise)) ?? open.find((each) => !each.warmUp);
      const changed = bench.required.some((each) => bench.markOf(each) === "changed");
      const [label, act, words] = next ? [bench.lesson.project ? lab.tr("Next stage") : lab.tr("Next exercise"), () => bench.goOn(next)]
        : changed ? [lab.tr("Grade all"), () => bench.run(true), bench.lesson.project
          ? lab.tr("Some stages passed with an earlier version of your code, so grade all once more.")
          : lab.tr("Some exercises passed with an earlier version of your code, so grade all once more.")]
          : [lab.tr("Download"), () => lab.lesson.files.offerDownload(bench), bench.lesson.project
            ? lab.tr("You have finished this project. Download your work to keep it or to hand it in.")
            : lab.tr("You have finished this lesson. Download your work to keep it or to hand it in.")];
      const remarks = [...new Set([this.report.survived, ...tests.map((test) => test.sentence), words])].filter(Boolean);
      this.put(make("h2.work-good", `✓ ${lab.tr("Passed")} · ${this.points}`), [bench.task.isSolved && bench.task.solutionButton(), button("work-next.work-primary", label, act)],
        remarks.map((remark) => make("p", withCode(remark))), realServers(bench), !next && !changed && ownBoard(bench), !next && !changed && modelChecker(bench), !next && !changed && nextPage(bench.lesson.onward), this.installed, warnings(this.report), prints(this.report));
    }

    failure(failures, at) {
      const { bench } = this, test = failures[at], isCurrent = lab.lesson.same(this.files, bench.files), line = isCurrent && test.written && test.file in bench.work.files && test.line;
      const heading = test.status === "unjudged" ? make("h2", lab.tr("Not graded")) : test.status === "error" ? make("h2.work-bad", `✗ ${lab.tr("Python cannot load this code")} · ${this.points}`)
        : test.written ? make("h2.work-bad", `✗ ${lab.tr("Not yet")} · ${this.points}`) : make("h2", lab.tr("Not written yet"));
      const others = test.written && test.status === "fail" && failures.length > 1, place = { number: at + 1, count: failures.length };
      const unplayed = bench.exercise.kind === "game" && bench.task.clicks && test.status === "fail" && lab.tr("You have not played yet. Choose each step below the board.");
      const sentence = test.written ? test.sentence : unplayed || test.question || test.sentence;
      const open = /\bprint\(/.test(Object.values(this.files).join()); // what a failing run printed is among its details
      const hasPassed = bench.work.record.earlier.some(({ exercise }) => exercise === test.exercise);
      this.put(heading, [line && button("work-line.work-quiet", lab.tr("Go to line {line}", { line }), () => { bench.openFile(test.file); bench.editor.goToLine(line); }),
        others && button("work-other.work-plain", `${lab.tr("Failure {number} of {count}", place)} ›`, () => this.failure(failures, (at + 1) % failures.length))],
      make("p", withCode(sentence)), warnings(this.report), prints(test), test.written && test.details && make("details.work-details", { open }, make("summary", lab.tr("Details")), listing(test.details)), this.installed,
      hasPassed && button("work-passed.work-plain", lab.tr("See the last version that passed"), () => lab.lesson.versions(bench, test.exercise)));
      bench.editor.markLine(bench.file === test.file && line);
      const hasBoard = bench.task.clicks?.board.firstChild; // a prediction or a game has its own
      if (test.picture && !hasBoard) return lab.lesson.showFailure(bench, test, this.files);
      const run = test.run && test.written && !hasBoard ? lab.lesson.drawTrace(bench.panels.board, bench.engine.grader, { ...test.run, title: lab.tr("Failed test: {name}", { name: test.run.title }) }) : null;
      bench.showBoard(run, lab.tr("Failing run"), lab.tr("Your code ran here. Step back to see what led to this."));
    }
  }

  function ownBoard(bench) {
    const buttons = bench.lesson.own_boards.map(([label, number]) =>
      button("work-own-board.work-primary", label, () => lab.lesson.showOwnBoard(bench, label, number)));
    return buttons.length > 0 && make("div.work-row", ...buttons);
  }

  function realServers({ lesson, exercise }) {
    if (!lesson.live_command) return null;
    const invitation = lab.tr("Real servers can run on this code. Download exercise.py, and type this with the installed program:");
    return make("div.work-live", make("p", invitation), listing(lesson.live_command), lab.lesson.built(exercise.experiment));
  }

  /** The command with which the installed program searches a finished project, if the project names one. */
  function modelChecker({ lesson }) {
    if (!lesson.check_arguments) return null;
    const invitation = lab.tr("With the installed program, the model checker can try every run within a small bound. It earns no points. Download exercise.py into this project's folder, and type this there:");
    return make("div.work-live", make("p", invitation), listing(`consensus-lab check ${lesson.check_arguments}`));
  }

  function nextPage(onward) {
    const link = document.querySelector(".md-footer__link--next");
    const { address, title } = onward ?? { address: link?.href, title: link?.querySelector(".md-ellipsis")?.textContent.trim() };
    return title && make("div.work-row", make("a.work-onward.work-plain", { href: address }, lab.tr("Next in the course: {title}", { title })));
  }

  // A misspelt rule fails all its tests with the same words.
  function distinct(tests) { return tests.filter((test, at) => tests.findIndex(({ message }) => message === test.message) === at); }

  function warnings(report) {
    return report.warnings.map((warning) => make("p.work-aside", withCode(warning)));
  }

  function prints(test) { return test.printed && make("details.work-prints", { open: "" }, make("summary", lab.tr("Your code printed")), listing(test.printed)); }

  lab.lesson.Verdict = Verdict;
})(window.ConsensusLab);
