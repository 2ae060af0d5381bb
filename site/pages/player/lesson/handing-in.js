// The file to hand in, which Python calls a pack. It is made from the stored work.
(function (lab) {
  "use strict";

  const { make, button, fill, dialog } = lab.lesson;

  /** @typedef {{name: string, blob: Blob}} Pack */
  /** @typedef {{work: any, engine: {grader: any}}} Place a lesson's workbench, or the desk of its steps */
  /** @typedef {{sentence: string, lesson?: string, exercise?: string, rule?: string, line?: number, code?: string}} Warning */

  /** The records of the lessons in which the reader has written, without their earlier versions. @param {any} work */
  function begunLessons(work) {
    const records = { ...lab.storage.all(), ...(work.linked ? {} : { [work.name]: work.record }) };
    const begun = Object.entries(records).filter(([, record]) => Object.keys(record.writes).length > 0);
    return Object.fromEntries(begun.map(([name, record]) => [name, { ...record, earlier: [] }]));
  }

  /**
   * Lets Python load each lesson as the teacher's grader will, and promises a warning of each part that fails.
   * @param {Place} place @param {Record<string, any>} records
   * @returns {Promise<Warning[]>}
   */
  async function warningsOn({ work, engine }, records) {
    /** @type {Record<string, object>} */
    const lessons = {};
    for (const [name, { files }] of Object.entries(records)) {
      const { shipped = "" } = await lab.fetchStory(name, `work/${name}.js`).catch(() => ({}));
      lessons[name] = { files, shipped };
    }
    try {
      return await engine.grader.halfWritten(lessons, Boolean(work.linked));
    } catch (error) {
      return [{ sentence: lab.tr("Your files could not be checked: {reason}", { reason: /** @type {Error} */ (error).message }) }];
    }
  }

  /**
   * Promises a paragraph with a warning and a link to its line. It counts the lines as the editor behind that link does.
   * @param {Warning} warning @param {Record<string, any>} records
   * @param {boolean} isOwnWork false for code from a link, which no other page has
   */
  async function paragraphOn({ sentence, lesson: name, exercise, rule, line, code }, records, isOwnWork) {
    const lesson = name && await lab.fetchStory(name, `work/${name}.js`).catch(() => null);
    if (!lesson) return make("p.work-bad", sentence);
    const step = lab.step.report?.stepWithLine(lab.step.desks.get(name), records[lesson.name].files["exercise.py"], line);
    const place = { lesson: lesson.title, rule, line: step?.line ?? line, code };
    const words = step
      ? lab.tr("In {lesson}, Python cannot run line {line} of your rule {rule}: “{code}”.", place)
      : lab.tr("In {lesson}, Python cannot run line {line} of the file, in your rule {rule}: “{code}”.", place);
    const link = step
      ? make("a", { href: `#${step.writing.card.frame.id}` }, lab.tr("Go to your rule {rule}", { rule: rule || step.writing.facts.rule }))
      : make("a", { href: lab.lesson.addressOf(lesson, exercise) }, lab.tr("Open the whole file"));
    link.addEventListener("click", (/** @type {Event} */ event) => {
      link.closest("dialog").close();
      if (!step) return;
      event.preventDefault();
      step.writing.goToLine(step.line);
    });
    return make("p.work-bad", rule ? words : sentence, " ", isOwnWork && link);
  }

  /**
   * The parts of a dialog that ask for the student's name, warn of half-written code, and download a pack.
   * @param {Place} place
   * @param {Record<string, any>} records those of the lessons in the pack
   * @param {(student: string) => Promise<Pack>} pack
   */
  function form({ work, engine }, records, pack) {
    const known = [work.record, ...Object.values(lab.storage.all())].find((record) => record.student);
    const name = make("input", { autocomplete: "name", maxlength: 100, value: known?.student });
    const warnings = make("div.work-unfinished", { role: "alert" });
    const said = make("p.work-said", { role: "status" });
    const advice = make("p.work-aside", lab.tr("Send the downloaded file to your teacher. If your browser unzips it, as Safari does, compress that folder and hand in the new zip."));
    const checking = warningsOn({ work, engine }, records).then(async (notes) => {
      fill(warnings, await Promise.all(notes.map((note) => paragraphOn(note, records, !work.linked))));
      return notes.length > 0;
    });

    async function download() {
      const student = name.value.trim();
      try {
        if (!student) {
          name.focus();
          throw new Error(lab.tr("Type your name first, so that your teacher knows whose file it is."));
        }
        fill(said, lab.tr("One moment …"));
        work.change((/** @type {any} */ record) => { record.student = student; });
        const hasWarnings = await checking;
        const file = await pack(student);
        lab.lesson.files.save(file);
        // A warning may have appeared only now, so it stays in sight.
        if (hasWarnings) fill(said, lab.tr("{name} has been downloaded as it is.", { name: file.name }));
        else name.closest("dialog")?.close();
      } catch (error) {
        fill(said, make("strong.work-bad", /** @type {Error} */ (error).message));
      }
    }

    name.addEventListener("keydown", (/** @type {KeyboardEvent} */ { key, isComposing }) => {
      if (key === "Enter" && !isComposing) void download();
    });
    return [warnings, make("label", lab.tr("Your name"), name), button("work-pack.work-primary", lab.tr("Download the file to hand in"), download), said, advice];
  }

  /** The form for a lesson alone. @param {any} bench */
  function formForLesson(bench) {
    const { lesson, files, engine } = bench;
    const passed = lesson.exercises.filter((/** @type {any} */ each) => bench.markOf(each) === "passed").map((/** @type {any} */ each) => each.name);
    const { marks, ancestors } = bench.work.record;
    return form(bench, { [lesson.name]: bench.work.record }, (student) => engine.grader.pack(files, { student, passed, marks, ancestors }));
  }

  /**
   * Promises a line for each unit that is begun, and one for each other lesson. consensus_lab/course/work/unit_progress.py has the rule.
   * @param {Record<string, any>} records
   */
  async function countsOf(records) {
    /** @type {Set<string>} */
    const lines = new Set();
    for (const name of Object.keys(records)) {
      const { title = name, units = [] } = await lab.fetchStory(name, `work/${name}.js`).catch(() => ({}));
      /** @type {{title: string, tasks: [string, string][]}[]} */
      const all = units;
      const begun = all.filter(({ tasks }) => tasks.some(([lesson, exercise]) => records[lesson]?.marks[exercise]));
      if (begun.length === 0) lines.add(title);
      for (const unit of begun) {
        const passed = unit.tasks.filter(([lesson, exercise]) => lab.passes.hasPassed(records[lesson], exercise)).length;
        const count = lab.tr("{passed} of {total} exercises in the main steps have passed", { passed, total: unit.tasks.length });
        lines.add(`${unit.title} · ${count}`);
      }
    }
    return [...lines];
  }

  /** Offers one file with all lessons, whichever of them the teacher has assigned. @param {Place} place */
  function offerAll(place) {
    lab.lesson.ancestry.noteAll(place.work);
    const records = begunLessons(place.work);
    const title = lab.tr("Hand in");
    if (Object.keys(records).length === 0) return dialog(title, make("p", lab.tr("You have not written anything in this browser yet.")));
    const list = make("ul.work-counts");
    void countsOf(records).then((counts) => fill(list, counts.map((count) => make("li", count))));
    const about = make("p", lab.tr("This one file has your work on all lessons. Your teacher grades the parts that were assigned, including any answers that you have not tested."));
    return dialog(title, about, list, form(place, records, (student) => place.engine.grader.packLessons(records, student)));
  }

  lab.lesson.handingIn = { formForLesson, offerAll };
})(window.ConsensusLab);
