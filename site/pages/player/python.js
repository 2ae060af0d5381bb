// Python in a worker (worker.js). It starts when it is first needed, and again after it had to be ended. `lab.python`
// serves all figures of the page: its `ask` sends a question to consensus_lab/site/browser/questions.py. A lesson has a
// Python of its own (grader.js). Once the steps of a chapter have started that one, it takes over the figures, too.
(function (lab) {
  "use strict";

  const WORKER = new URL("worker.js", document.currentScript.src), BASE = new URL("../laboratory/", WORKER).href;
  const BOOT = 300; // seconds: after some failures Pyodide waits for ever
  const PATIENCE = 30; // for an answer, and between two signs of life
  const RETRY = 1; // until the manifest is asked for again, while Python is on its way to a local server
  const STORAGE = 5; // for reading or writing a snapshot

  // -- files and snapshots ---------------------------------------------------------------------------------------------

  // The server is asked whether the browser's copy is still good, so that files of two builds are never mixed.
  async function download(name, count = () => {}) {
    try {
      const response = await fetch(BASE + encodeURIComponent(name), { cache: "no-cache" }), parts = [];
      if (!response.ok) throw new Error(response.status);
      for (let reader = response.body.getReader(), read; !(read = await reader.read()).done;) {
        parts.push(read.value);
        count(read.value.length);
      }
      return new Blob(parts);
    } catch (error) {
      throw new Error(lab.tr("{name} could not be loaded ({reason}). Check the connection, and try again.", { name, reason: error.message }));
    }
  }

  // A local server shows the pages before it has Python. Until then its manifest says `arriving`, for as long as it takes.
  async function manifest() {
    for (;;) {
      const answer = JSON.parse(await (await download("manifest.json")).text());
      if (!answer.arriving) return answer;
      const sentence = lab.tr("Python is still being downloaded and prepared. It will start here by itself, so you can keep reading.");
      dispatchEvent(new CustomEvent("python-arriving", { detail: { sentence } }));
      await new Promise((resolve) => setTimeout(resolve, 1000 * RETRY));
    }
  }

  async function downloadAll(kind, lesson, language) {
    const { build, sizes, missing } = await manifest();
    if (missing === "pyodide")
      throw new Error(lab.tr("Python for the browser (Pyodide) could not be downloaded when this site was built. If this is your own copy, check the network and the note in your terminal, and then start or build the site again."));
    if (missing === "libraries" && lesson)
      throw new Error(lab.tr("The grader's libraries could not be downloaded when this site was built. If this is your own copy, check the network and the note in your terminal, and then start or build the site again."));
    const parts = ["pyodide", "simulator", ...(lesson ? ["grader", "libraries", `lesson-${lesson}`] : [])];
    if (sizes[`${kind}-${language}.tgz`]) parts.push(`${kind}-${language}`);
    const names = ["python_stdlib.zip", ...parts.map((part) => `${part}.tgz`)];
    if (!names.every((name) => sizes[name])) throw new Error(lab.tr("This copy of the site was built without the grader for this lesson."));
    const total = names.reduce((sum, name) => sum + sizes[name], 0);
    const show = (loaded) => dispatchEvent(new CustomEvent("python-progress", { detail: { loaded, total } }));
    let loaded = 0;
    show(loaded);
    const [library, ...archives] = await Promise.all(names.map((name) => download(name, (more) => show(Math.min(loaded += more, total - 1)))));
    show(total);
    return { build, sizes, library, archives };
  }

  // A snapshot of Python's memory spares later visits all imports. Storage that is full or forbidden only costs time.
  // So does storage that never answers: in Safari, the transaction of a suspended tab can block those of all others.
  function stored(mode, act) {
    const late = new Promise((resolve) => setTimeout(() => resolve(null), 1000 * STORAGE));
    const answer = new Promise((resolve, reject) => {
      const opening = indexedDB.open("consensus-lab-python", 1);
      opening.onupgradeneeded = () => opening.result.createObjectStore("snapshots");
      opening.onsuccess = () => resolve(opening.result);
      opening.onerror = opening.onblocked = reject;
    }).then((database) => new Promise((resolve, reject) => {
      const transaction = database.transaction("snapshots", mode), request = act(transaction.objectStore("snapshots"));
      transaction.oncomplete = () => resolve(request.result);
      transaction.onabort = reject;
      database.close();
    })).catch(() => null);
    return Promise.race([answer, late]);
  }

  // -- one Python ------------------------------------------------------------------------------------------------------

  class Python {
    life = 0; // how often it was started
    #worker = null;
    #ready = null;
    #isUsed = false; // whether this worker has answered a question
    #files = null;
    #snapshot = null;
    #fail = null; // ends the wait for the worker's answer
    #turn = Promise.resolve(); // questions wait for their turn, so that none is timed while another one runs

    constructor(lesson = "") { this.lesson = lesson; }

    start() {
      if (this.#ready) return this.#ready;
      this.life += 1;
      this.#isUsed = false;
      const ready = this.#ready = this.#boot();
      ready.catch(() => { this.#ready = this.#files = null; });
      return ready;
    }

    // Only the answer to {boot} is kept as a snapshot, and that comes before any code of the reader's has run.
    async #boot() {
      if (location.protocol === "file:")
        throw new Error(lab.tr("a browser cannot start Python on a page that was opened as a file; to serve it, run `python -m http.server` in its folder"));
      const { lesson } = this, kind = lesson ? "grader" : "simulator", language = document.documentElement.lang;
      const { build, sizes: _, ...files } = this.#files ??= await downloadAll(kind, lesson, language);
      const key = BASE + kind, version = `${build} ${language}`;
      const from = (snapshot) => {
        this.#worker = new Worker(WORKER, { type: "module" });
        const late = lab.tr("Python did not start within five minutes.");
        return this.#send({ boot: { base: BASE, ...files, snapshot, language, lesson } }, { patience: BOOT, late });
      };
      const kept = this.#snapshot ?? await stored("readonly", (store) => store.get(key));
      const { made, compiled } = await (kept?.version === version ? from(kept).catch(() => from(null)) : from(null));
      this.#files.compiled = compiled;
      this.#snapshot = made ? { ...made, version } : kept;
      if (made) await stored("readwrite", (store) => store.put(this.#snapshot, key));
    }

    // Seconds are counted one by one, so that the hours for which a laptop was asleep count as one.
    #send(message, { tell, patience = PATIENCE, late, outlasts = false }) {
      const worker = this.#worker;
      return new Promise((resolve, reject) => {
        let silent = 0;
        const clock = setInterval(() => { if (++silent >= patience) fail(late, { died: "silent" }); }, 1000);
        const finish = () => { clearInterval(clock); this.#fail = worker.onmessage = worker.onerror = null; };
        const fail = (reason, facts) => {
          finish();
          worker.terminate();
          if (!message.boot) this.#ready = null;
          reject(Object.assign(new Error(reason), facts));
        };
        const die = (reason, where) => fail(lab.tr("Python has stopped ({reason}). Try again.", { reason }), { died: reason, where });
        if (!message.boot) this.#fail = fail;
        worker.onerror = (event) => die(event.message || lab.tr("the worker could not be started"));
        worker.onmessage = ({ data }) => {
          if (data.broken) die(data.broken, data.stack);
          else if (data.progress) { silent = 0; tell?.(data.progress); }
          else if (data.alive) { if (outlasts) silent = 0; }
          else { finish(); this.#isUsed = !message.boot; if (data.bloated) this.end(); resolve(data.answer); }
        };
        worker.postMessage(message);
      });
    }

    // `edited`: whether rules of the reader's run. Only then may they be why no answer comes. `fresh`: begin with a
    // clean memory. `outlasts`: wait as long as Python code runs, for it has limits of its own.
    ask(question, { edited = false, fresh = false, signal, ...options } = {}) {
      const late = edited
        ? lab.tr("Python did not respond within 30 seconds, so it was stopped. If your computer is busy, try again. Otherwise check that your rule terminates.")
        : lab.tr("Python did not respond within 30 seconds, so it was stopped. Try again.");
      const answered = this.#turn.then(async () => {
        do await this.start(); while (!this.#ready);
        signal?.throwIfAborted();
        const answer = await this.#supplied(question, await this.#send({ question, fresh }, { late, ...options }), { late, ...options });
        if (answer?.wrong) throw Object.assign(new Error(answer.wrong), { line: answer.line });
        return answer;
      });
      this.#turn = answered.catch(() => {});
      return answered;
    }

    // To open a link of an earlier release, Python may answer that it `needs` an archive. It gets each one once, and is
    // asked again.
    async #supplied(question, answer, options) {
      const worker = this.#worker, left = new Set(Object.keys(this.#files.sizes));
      while (left.delete(`${answer?.needs}.tgz`)) {
        const archive = await download(`${answer.needs}.tgz`);
        if (!this.#ready || worker !== this.#worker) throw new DOMException("", "AbortError"); // it was ended meanwhile
        await this.#send({ archive }, options);
        answer = await this.#send({ question }, options);
      }
      return answer;
    }

    // Frees the worker's memory as soon as all questions so far have their answers.
    retire() {
      return this.#turn.then(() => this.#ready).then(() => { this.#worker?.terminate(); this.#ready = null; }, () => {});
    }

    // Ends whatever runs. A Python that was never asked stays, for the next one would be just the same.
    end(reason) {
      if (this.#fail) this.#fail(reason);
      else if (this.#isUsed) { this.#worker.terminate(); this.#ready = null; }
      this.#isUsed = false;
    }
  }

  Object.assign(lab, { Python, python: new Python() });
})(window.ConsensusLab = window.ConsensusLab || {});
