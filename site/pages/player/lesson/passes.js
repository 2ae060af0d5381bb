// Tells which of a record's verdicts (storage.js) still hold. A verdict is about the code that was graded, so it ends when
// that code changes. Every tick and every count of points on the site comes from here.
(function (lab) {
  "use strict";

  const MAIN = "exercise.py";
  const WORD = /[\p{L}_][\p{L}\p{N}_]*/gu;
  const DEFINED = /^(?:(?:class|def|async +def) +([\p{L}\p{N}_]+)|([\p{L}\p{N}_]+) *[:=])/mu;

  /** @typedef {Record<string, string>} Files */

  /** @param {string} text */
  function checksum(text) {
    let sum = 0;
    for (let at = 0; at < text.length; at += 1) sum = (Math.imul(sum, 16777619) ^ text.charCodeAt(at)) >>> 0;
    return sum;
  }

  /**
   * Identifies the code of an exercise. All stages of a project judge the same files.
   * @param {{project?: boolean}} lesson @param {string} name @param {Files} files
   */
  function stamp(lesson, name, files) {
    const place = !lesson.project && lab.classIn(files[MAIN], name);
    // The comments below a class count, as they do in the stamps that people have stored.
    return checksum(place ? files[MAIN].slice(place.from, place.next).trimEnd() : Object.values(files).join("\0"));
  }

  /** The top-level statements of a file, each with the names that it defines and the words that it uses. @param {string} file */
  function statementsOf(file) {
    /** @type {{text: string, code: string}[]} */
    const blocks = [];
    let isDecorated = false;
    for (const line of lab.source.scan(file)) {
      const begins = lab.source.isStatement(line) && !lab.source.indentationOf(line.code);
      if (blocks.length === 0 || (begins && !isDecorated)) blocks.push({ text: "", code: "" });
      if (begins) isDecorated = line.code.startsWith("@");
      blocks[blocks.length - 1].text += line.text;
      blocks[blocks.length - 1].code += line.code;
    }
    return blocks.map(({ text, code }) => {
      const isImport = /^(?:from|import)\s/.test(code);
      const names = isImport ? code.slice(code.search(/\bimport\b/)).match(WORD) : DEFINED.exec(code)?.slice(1);
      return { text: text.trimEnd(), names: [...names ?? []], words: isImport ? [] : [...code.match(WORD) ?? []] };
    });
  }

  /** The texts of the student's modules that some code names, directly or through each other. @param {string[]} code @param {Files} files */
  function modulesNamedIn(code, files) {
    const names = Object.keys(files).filter((name) => name !== MAIN).toSorted();
    const texts = new Set(code);
    for (const text of texts) { // This also visits the modules that are added meanwhile.
      for (const name of names) {
        if (text.match(WORD)?.includes(name.replace(/\.py$/, ""))) texts.add(files[name]);
      }
    }
    return names.map((name) => files[name]).filter((text) => texts.has(text));
  }

  /** Identifies the imports, helpers, modules and other classes that a class uses. @param {string} name @param {Files} files */
  function stampOfNeeds(name, files) {
    const statements = statementsOf(files[MAIN]);
    const needed = new Set(statements.filter(({ names }) => names.includes(name)));
    for (const { words } of needed) { // This also visits the statements that are added meanwhile.
      for (const other of statements) if (other.names.some((each) => words.includes(each))) needed.add(other);
    }
    const others = statements.filter((each) => needed.has(each) && !each.names.includes(name));
    const starImports = statements.filter(({ text }) => /^from .* import \*/.test(text));
    const modules = modulesNamedIn([...needed, ...starImports].map(({ text }) => text), files);
    return checksum([...others.map(({ text }) => text), ...modules].join("\0"));
  }

  /**
   * What is graded and handed in: a project may build on the student's files of other lessons.
   * @param {any} record @param {string[]} uses the names of those lessons @returns {Files}
   */
  function filesOf(record, uses = record.uses ?? []) {
    const used = uses.map((name) => {
      const other = lab.storage.read(name).record;
      const { [MAIN]: text, ...modules } = other?.files ?? {};
      return Object.keys(other?.writes ?? {}).length > 0 ? { ...modules, [`lesson_${name}.py`]: text } : {};
    });
    return Object.assign({}, ...used, record.files);
  }

  /** Whether an exercise has a verdict on its present code. @param {any} record @param {string} name @param {Files} files */
  function isCurrent(record, name, files = filesOf(record)) {
    const mark = record.marks[name];
    if (!mark) return false;
    if (mark.stamp === stamp({ project: true }, name, files)) return true;
    // Releases up to 0.8.0 have not stored what a class needs.
    return mark.stamp === stamp({}, name, files) && (mark.needs === undefined || mark.needs === stampOfNeeds(name, files));
  }

  /** @param {any} record @param {string} name */
  const hasPassed = (record, name) => Boolean(record?.marks[name]?.passed) && isCurrent(record, name);

  /** The points of the required exercises, and those of the extra ones. @param {any} record @param {Files} files */
  function earnedIn(record, files = filesOf(record)) {
    const points = { earned: 0, extra: 0 };
    for (const [name, mark] of Object.entries(record.marks)) {
      if (isCurrent(record, name, files)) points[mark.extra ? "extra" : "earned"] += mark.earned;
    }
    return { earned: lab.storage.rounded(points.earned), extra: lab.storage.rounded(points.extra) };
  }

  /** "80 of 100 points". Those of extra exercises come on top, as on the command line. @param {any} record @param {Files} [files] */
  function pointsIn(record, files) {
    if (!record.points) return "";
    const values = { ...earnedIn(record, files), points: record.points };
    return values.extra ? lab.tr("{earned} of {points} points, and {extra} extra", values) : lab.tr("{earned} of {points} points", values);
  }

  lab.passes = { checksum, stamp, stampOfNeeds, filesOf, isCurrent, hasPassed, earnedIn, pointsIn };
})(window.ConsensusLab);
