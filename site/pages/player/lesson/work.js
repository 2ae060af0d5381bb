// A student's work on one lesson. Every change is stored at once, and no text is replaced without a copy in `earlier`.
//
// A tab takes up what another has stored before it changes anything, so normally both show the same text. But localStorage
// has no lock, and a sleeping tab misses events. So a record counts the edits of each tab in `writes`. A tab that finds a
// record without its own last edit knows that its text was overwritten, and puts that text among the earlier versions.
(function (lab) {
  "use strict";

  const { storage } = lab, MOST_EARLIER = 12, MOST_TABS = 20;
  const same = (one, other) => JSON.stringify(one) === JSON.stringify(other);

  // The last version that passed is kept for each exercise, however many others come after it.
  function keep(record, version) {
    const replaced = (one) => (version.why === "passed" ? one.exercise === version.exercise : one.why !== "passed" && same(one.files, version.files));
    const all = [{ time: Date.now(), ...version }, ...record.earlier.filter((one) => !replaced(one))].sort((one, other) => other.time - one.time);
    // Erasing lines is everyday editing, so those copies must not push out the others.
    const erased = all.filter(({ why }) => why === "erased");
    const others = all.filter(({ why }) => !["erased", "passed", "import", "imported"].includes(why)); // What an import has set aside stays.
    const dropped = [...erased.slice(MOST_EARLIER), ...others.slice(MOST_EARLIER)];
    record.earlier = all.filter((one) => !dropped.includes(one));
  }

  // Events: "changed"; "conflict" and "damaged", after a text was put among the earlier versions for that reason.
  class Work extends EventTarget {
    #tab = `t${Math.random().toString(36).slice(2, 10)}`;
    #edits = 0;
    #stored; // the record as this tab last read or wrote it
    trouble = null;

    // `linked` are files that came in a link. Such work never touches the storage.
    constructor({ name, edition, exercises, shipped }, linked = null) {
      super();
      Object.assign(this, { name, linked });
      const files = linked ?? { "exercise.py": shipped }, known = exercises.map((each) => each.name);
      this.record = { version: storage.VERSION, edition, known, files, marks: {}, hints: {}, points: 0, earlier: [], writes: {} };
    }

    get files() { return this.record.files; }

    get unsaved() { return Boolean(this.trouble || this.linked) && this.#edits > 0; }

    // Reads the stored work, and follows other tabs from now on. It also writes, so that a full storage shows at once.
    begin() {
      const follow = () => { if (this.#takeUp()) this.change(); else this.dispatchEvent(new Event("changed")); };
      addEventListener("storage", ({ key }) => key === storage.PREFIX + this.name && follow());
      addEventListener("pageshow", follow);
      this.change();
    }

    // Returns whether something was rescued, which must be stored.
    #takeUp() {
      const { record, trouble, raw } = this.linked ? {} : storage.read(this.name), mine = this.record;
      this.isNewer = trouble === "newer";
      if (trouble === "damaged") return this.#rescue({ "exercise.py": raw }, "damaged");
      if (!record || same(record, this.#stored)) return false;
      [this.record, this.#stored] = [record, structuredClone(record)];
      const overwritten = (record.writes[this.#tab] ?? 0) < this.#edits && !same(record.files, mine.files);
      this.#edits = record.writes[this.#tab] ?? 0;
      return overwritten && this.#rescue(mine.files, "conflict");
    }

    #rescue(files, why) {
      keep(this.record, { files, why });
      return this.dispatchEvent(new Event(why));
    }

    change(how = () => {}) {
      this.#takeUp();
      const { record } = this, before = record.files;
      how(record);
      if (record.files !== before) {
        const others = Object.entries(record.writes).filter(([tab]) => tab !== this.#tab).slice(-MOST_TABS);
        record.writes = { ...Object.fromEntries(others), [this.#tab]: (this.#edits += 1) };
      }
      if (!this.linked) this.trouble = this.isNewer ? "newer" : storage.write(this.name, record);
      if (!this.trouble) this.#stored = structuredClone(record);
      this.dispatchEvent(new Event("changed"));
    }

    edit(file, text) {
      const seen = this.files[file];
      this.change((record) => {
        if (record.files[file] !== seen) this.#rescue(record.files, "conflict");
        record.files = { ...record.files, [file]: text };
      });
    }

    replace(files, why) { this.change((record) => replaceIn(record, files, why)); }
  }

  function replaceIn(record, files, why) {
    if (!same(files, record.files)) keep(record, { files: record.files, why });
    record.files = files;
  }

  Object.assign(lab.lesson, { Work, keep, same });
})(window.ConsensusLab);
