// What the record of a lesson (storage.js) says about each exercise, and how a verdict gets into it. The lesson's page
// and the steps of its chapter both use this, so an exercise that has passed in one place has passed in the other.
(function (lab) {
  "use strict";

  const MAIN = "exercise.py";
  let hasAskedToPersist = false;

  /** @param {string} text */
  function checksum(text) {
    let sum = 0;
    for (let at = 0; at < text.length; at += 1) sum = (Math.imul(sum, 16777619) ^ text.charCodeAt(at)) >>> 0;
    return sum;
  }

  /**
   * Tells whether the code of an exercise is still that which was graded. All stages of a project judge the same files.
   * @param {any} lesson @param {string} name @param {Record<string, string>} files
   */
  function stamp(lesson, name, files) {
    const place = !lesson.project && lab.classIn(files[MAIN], name);
    // The comments below a class count, as they do in the stamps that people have stored.
    return checksum(place ? files[MAIN].slice(place.from, place.next).trimEnd() : Object.values(files).join("\0"));
  }

  /**
   * An exercise is "changed" if it has passed, but not with its present code.
   * @param {any} lesson @param {any} record @param {string} name @param {Record<string, string>} files
   * @returns {"open" | "failed" | "passed" | "changed"}
   */
  function markOf(lesson, record, name, files) {
    const mark = record.marks[name];
    if (!mark?.passed) return mark?.written ? "failed" : "open";
    return mark.stamp === stamp(lesson, name, files) ? "passed" : "changed";
  }

  /**
   * The verdict on the present code of an exercise.
   * @param {any} lesson @param {any} record @param {string} name
   * @returns {"untested" | "failed" | "passed"}
   */
  function verdictOf(lesson, record, name) {
    const mark = record.marks[name];
    const isCurrent = record.edition === lesson.edition && mark?.stamp === stamp(lesson, name, record.files);
    if (!isCurrent) return "untested";
    return mark.passed ? "passed" : "failed";
  }

  /** @param {any} lesson @param {any} record @param {object} offered */
  function rememberPoints(lesson, record, offered) {
    record.worth = { ...record.worth, ...offered };
    record.points = 0;
    for (const { name, extra } of lesson.exercises) {
      if (!extra) record.points += record.worth[name]?.[0] ?? 0;
    }
  }

  /**
   * As on the command line, an exercise that could not be judged keeps its old mark.
   * @param {any} lesson @param {any} record @param {any} report @param {Record<string, string>} files those that were graded
   */
  function remember(lesson, record, report, files) {
    rememberPoints(lesson, record, report.offered);
    for (const { name, extra } of lesson.exercises) {
      /** @type {any[]} */
      const tests = report.tests.filter((/** @type {any} */ test) => test.exercise === name);
      const has = (/** @type {string[]} */ ...kinds) => tests.some(({ status }) => kinds.includes(status));
      if (!tests.length || (has("unjudged") && !has("fail", "error"))) continue;
      const { passed, earned } = report.exercises[name];
      const written = tests.some((test) => test.status !== "pass" && test.written);
      record.marks[name] = { passed, earned, extra, written, stamp: stamp(lesson, name, files), version: report.versions[name] };
      if (extra && tests.some((test) => test.unsafe)) record.marks[name].unsafe = true;
      if (!passed) continue;
      const ownFiles = Object.fromEntries(Object.entries(files).filter(([file]) => file in record.files));
      lab.lesson.keep(record, { why: "passed", exercise: name, files: ownFiles });
      if (!hasAskedToPersist) navigator.storage?.persist?.().catch(() => {});
      hasAskedToPersist = true;
    }
  }

  /** @type {Map<string, any>} */
  const works = new Map();
  /** @type {Map<string, any>} */
  const graders = new Map();

  /**
   * The reader's own work on a lesson. The page of a teacher's lesson has both steps and the workbench, which share it.
   * @param {any} lesson
   */
  function workOn(lesson) {
    if (!works.has(lesson.name)) works.set(lesson.name, new lab.lesson.Work(lesson));
    return works.get(lesson.name);
  }

  /** They also share the grader, and so its Python. @param {any} lesson */
  function graderOf(lesson) {
    if (!graders.has(lesson.name)) graders.set(lesson.name, new lab.Grader(lesson.name));
    return graders.get(lesson.name);
  }

  Object.assign(lab.lesson, { marks: { checksum, stamp, markOf, verdictOf, rememberPoints, remember }, workOn, graderOf });
})(window.ConsensusLab);
