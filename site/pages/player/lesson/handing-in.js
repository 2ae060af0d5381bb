// The file to hand in, which Python calls a pack: making one from the stored work, and importing one from the terminal.
(function (lab) {
  "use strict";

  const { make, button, fill, dialog } = lab.lesson;
  const MAIN = "exercise.py";

  /** @typedef {{name: string, blob: Blob}} Pack */
  /** @typedef {{work: any, engine: {grader: any}}} Place a lesson's workbench, or the desk of its steps */

  /** The records of the lessons in which the reader has written, without their earlier versions. @param {any} work */
  function begunLessons(work) {
    const records = { ...lab.storage.all(), ...(work.linked ? {} : { [work.name]: work.record }) };
    const begun = Object.entries(records).filter(([, record]) => Object.keys(record.writes).length > 0);
    return Object.fromEntries(begun.map(([name, record]) => [name, { ...record, earlier: [] }]));
  }

  /**
   * The parts of a dialog that ask for the student's name, warn of half-written code, and download a pack.
   * @param {Place} place
   * @param {Record<string, string>} texts the exercise.py of each lesson in the pack
   * @param {(student: string) => Promise<Pack>} pack
   */
  function form({ work, engine }, texts, pack) {
    const known = [work.record, ...Object.values(lab.storage.all())].find((record) => record.student);
    const name = make("input", { autocomplete: "name", maxlength: 100, value: known?.student });
    const warnings = make("div.work-unfinished", { role: "alert" });
    const said = make("p.work-said", { role: "status" });
    // If Python cannot start, the button says so.
    const checking = engine.grader.halfWritten(texts).catch(() => []).then((/** @type {string[]} */ notes) => {
      fill(warnings, notes.map((note) => make("p.work-bad", note)));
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
    return [warnings, make("label", lab.tr("Your name"), name), button("work-pack.work-primary", lab.tr("Download the file to hand in"), download), said];
  }

  /** The form for a lesson alone. Graders of earlier releases read only such a pack. @param {any} bench */
  function formForLesson(bench) {
    const { lesson, files, engine } = bench;
    const passed = lesson.exercises.filter((/** @type {any} */ each) => bench.markOf(each) === "passed").map((/** @type {any} */ each) => each.name);
    return form(bench, { [lesson.name]: files[MAIN] }, (student) => engine.grader.pack(files, { student, passed }));
  }

  /** Offers one file with all lessons, whichever of them the teacher has assigned. @param {Place} place */
  function offerAll(place) {
    const records = begunLessons(place.work);
    const title = lab.tr("Hand in");
    if (Object.keys(records).length === 0) return dialog(title, make("p", lab.tr("You have not written anything in this browser yet.")));
    const rows = Object.entries(records).map(([name, record]) => {
      const count = Object.keys(record.marks).filter((exercise) => lab.passes.hasPassed(record, exercise)).length;
      return make("li", make("code", name), " · ", lab.tr("Exercises passed: {count}", { count }));
    });
    const texts = Object.fromEntries(Object.entries(records).map(([name, record]) => [name, record.files[MAIN]]));
    const about = make("p", lab.tr("This one file has your work on all lessons. Your teacher grades the parts that were assigned."));
    return dialog(title, about, make("ul", rows), form(place, texts, (student) => place.engine.grader.packLessons(records, student)));
  }

  // -- importing ---------------------------------------------------------------------------------------------------------

  /**
   * Adds the answers in a pack to the stored work. Where both have an answer, the stored one stays, and the other becomes an
   * earlier version. Promises the sentences that say what has happened.
   * @param {Place} place @param {File} file
   */
  async function importPack({ engine }, file) {
    const notes = [];
    let count = 0;
    for (const [name, theirs] of Object.entries(await engine.grader.unpack(file))) {
      const lesson = await lab.fetchStory(name, `work/${name}.js`).catch(() => null);
      if (!lesson) {
        notes.push(lab.tr("This site has no lesson {name}.", { name }));
        continue;
      }
      const work = lab.lesson.workOn(lesson);
      work.change(); // This takes up what is stored.
      const merged = await engine.grader.merge(lesson, work.files, theirs);
      work.change((/** @type {any} */ record) => takeMerged(lesson, record, merged, /** @type {any} */ (theirs).files));
      if (work.trouble) throw new Error(lab.tr("This browser could not store {lessons}. Keep your exported file.", { lessons: name }));
      count += 1;
      if (merged.conflicts.length === 0) continue;
      const values = { lesson: name, names: merged.conflicts.join(", ") };
      notes.push(lab.tr("In {lesson}, your {names} stays, and the imported version is under Earlier versions.", values));
    }
    return [lab.tr("Lessons imported: {count}.", { count }), ...notes];
  }

  /** @param {any} lesson @param {any} record @param {any} merged @param {Record<string, string>} theirFiles */
  function takeMerged(lesson, record, { files, passed, hints }, theirFiles) {
    const { keep, same } = lab.lesson;
    if (!same(theirFiles, files)) keep(record, { files: theirFiles, why: "conflict" });
    if (!same(record.files, files)) {
      keep(record, { files: record.files, why: "import" });
      record.files = files;
    }
    record.hints = { ...hints, ...record.hints };
    for (const { name, extra } of lesson.exercises) {
      if (!passed[name] || lab.passes.hasPassed(record, name)) continue;
      // The terminal also counts the tests on real servers, which this page's total leaves out.
      const earned = Math.min(passed[name].earned, record.worth?.[name]?.[0] ?? Infinity);
      record.marks[name] = { passed: true, earned, extra, written: false, version: passed[name].version, ...lab.lesson.marks.stampsOf(lesson, name, files) };
    }
  }

  lab.lesson.handingIn = { formForLesson, offerAll, importPack };
})(window.ConsensusLab);
