// What an import does with each field of a lesson's record (storage.js), so that it keeps all that either side has done.
// Only the answers can conflict. importing.js lets Python choose between them, by the rule in consensus_lab/course/work/merging.py.
(function (lab) {
  "use strict";

  const { same } = lab.lesson;

  /** @typedef {(ours: any, theirs: any) => any} Rule Either value may be undefined, and theirs may be damaged. */

  /** @type {Rule} For a setting or a position, of which there can only be one. */
  const oursIfAny = (ours, theirs) => ours ?? theirs;

  /** @type {Rule} For something that has happened if it has happened on either side. */
  const either = (ours, theirs) => ours || theirs;

  /** @type {Rule} For a count that only grows. */
  function larger(ours, theirs) {
    if (!Number.isInteger(theirs)) return ours;
    return Number.isInteger(ours) ? Math.max(ours, theirs) : theirs;
  }

  /** @type {Rule} */
  function union(ours, theirs) {
    if (!Array.isArray(theirs)) return ours;
    /** @type {unknown[]} */
    const own = Array.isArray(ours) ? ours : [];
    return [...own, ...theirs.filter((each) => !own.some((other) => same(each, other)))];
  }

  /** @type {Rule} The newest comes first. */
  function allVersions(ours, theirs) {
    /** @type {{time: number}[]} */
    const versions = union(ours, theirs);
    return versions.toSorted((one, other) => other.time - one.time);
  }

  /** @type {Rule} A file may be a friend's, so its name must not displace one that was typed for another lesson. */
  function ownName(ours, theirs) {
    const named = Object.values(lab.storage.all()).find((record) => record.student);
    return ours || named?.student || theirs;
  }

  /** @type {Rule} For a field that describes the chosen answers, and so has been set together with them. */
  const withTheAnswers = (ours) => ours;

  /** @param {(key: string) => Rule} ruleFor @returns {Rule} */
  function keyByKey(ruleFor) {
    return (ours, theirs) => {
      if (theirs?.constructor !== Object) return ours;
      const own = new Map(Object.entries(ours ?? {}));
      for (const [key, value] of Object.entries(theirs)) own.set(key, ruleFor(key)(own.get(key), value));
      return Object.fromEntries([...own].filter(([, value]) => value !== undefined));
    };
  }

  /** @param {Rule} rule */
  const eachBy = (rule) => keyByKey(() => rule);

  /** A field that this release does not know stays, too. @param {Record<string, Rule>} rules */
  const fieldByField = (rules) => keyByKey((field) => (Object.hasOwn(rules, field) ? rules[field] : oursIfAny));

  /** The fields of `Progress` in step/desk.js. */
  const STEP_RULES = {
    part: oursIfAny,
    moves: union,
    uncovered: either,
    commands: larger,
    read: either,
  };

  const RECORD_RULES = {
    version: oursIfAny,
    files: withTheAnswers,
    marks: withTheAnswers,
    edition: withTheAnswers,
    known: withTheAnswers,
    uses: withTheAnswers,
    ancestors: withTheAnswers,
    writes: withTheAnswers,
    earlier: allVersions,
    hints: eachBy(larger),
    steps: eachBy(fieldByField(STEP_RULES)),
    worth: eachBy(oursIfAny),
    points: either, // those that the lesson offers, or 0 until Python has counted them
    at: oursIfAny,
    student: ownName,
  };

  /** Adds what another record, or a part of one, has besides its answers. @param {any} record @param {any} theirs */
  function takeProgress(record, theirs) {
    Object.assign(record, fieldByField(RECORD_RULES)(record, theirs));
  }

  /**
   * Adds what one side's marks say about the past, which no edit undoes: that an answer has once passed, and how many
   * parts of a stage were reached. A mark that is added here has no stamp, so it earns no points.
   * @param {any} lesson @param {any} record one that has the chosen answers @param {any} side either record before the import
   */
  function takePastMarks(lesson, record, side) {
    const { stamp } = lab.passes;
    for (const { name, extra } of lesson.exercises) {
      const mark = side.marks?.[name];
      if (!mark) continue;
      const present = record.marks[name];
      const reached = larger(present?.reached, mark.reached);
      const hasItsAnswer = stamp(lesson, name, side.files) === stamp(lesson, name, record.files);
      const saysMore = !present || (mark.passed && !present.passed && !lab.passes.isCurrent(record, name));
      if (hasItsAnswer && saysMore) record.marks[name] = { ...mark, stamp: null };
      if (!reached) continue;
      const untested = { passed: false, earned: 0, extra, written: false, stamp: null };
      record.marks[name] = { ...(record.marks[name] ?? untested), reached };
    }
  }

  lab.lesson.merging = { takeProgress, takePastMarks };
})(window.ConsensusLab);
