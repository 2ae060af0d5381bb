// Notes which copies a record was continued from. consensus_lab/course/work/ancestry.py explains this, and has the same checksum.
(function (lab) {
  "use strict";

  const MOST_ANCESTORS = 100;
  const POLYNOMIAL = 0xedb88320;

  /** @param {string} text */
  function crc32(text) {
    let sum = ~0;
    for (const byte of new TextEncoder().encode(text.replace(/\r\n?/g, "\n"))) {
      sum ^= byte;
      for (let bit = 0; bit < 8; bit += 1) sum = (sum >>> 1) ^ (sum & 1 ? POLYNOMIAL : 0);
    }
    return ~sum >>> 0;
  }

  /** Makes the present files of a record an ancestor of whatever is written later, here or elsewhere. @param {any} record */
  function note(record) {
    const files = Object.entries(lab.passes.filesOf(record));
    const present = Object.fromEntries(files.map(([name, text]) => [name, crc32(text)]));
    /** @type {object[]} */
    const known = Array.isArray(record.ancestors) ? record.ancestors : [];
    record.ancestors = [...known.filter((each) => !lab.lesson.same(each, present)), present].slice(-MOST_ANCESTORS);
  }

  /** Does that for all lessons, before they leave this browser. @param {any} work that of the page's own lesson */
  function noteAll(work) {
    for (const [name, record] of Object.entries(lab.storage.all())) {
      if (name === work.name) continue;
      note(record);
      lab.storage.write(name, record);
    }
    work.change(note);
  }

  lab.lesson.ancestry = { note, noteAll };
})(window.ConsensusLab);
