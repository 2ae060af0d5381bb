// One Python for the page, in a worker. It is started when a reader first takes a figure over, and again after it had to
// be ended. `ask` sends a question to consensus_lab/site/browser/questions.py and promises its answer.
(function (lab) {
  "use strict";

  const HERE = document.currentScript.src;
  const BOOT = 90000; // milliseconds: where a file is missing, Pyodide waits for ever
  const PATIENCE = 6000; // for an answer
  const SILENCE = 20000; // between two signs of life of a search

  const asked = new Map(); // a question's number: {resolve, reject, clock, tell}
  const python = { life: 0, ask, end };
  let worker = null, ready = null, memory = null, number = 0;

  function start() {
    if (worker) return;
    python.life += 1;
    if (location.protocol === "file:") {
      ready = Promise.reject(new Error(lab.tr("a browser starts no Python for a page that was opened as a file; `python -m http.server` in its folder serves it")));
      return;
    }
    const begun = worker = new Worker(new URL("worker.mjs", HERE), { type: "module" });
    ready = new Promise((resolve, reject) => {
      const fail = (reason) => {
        clearTimeout(clock);
        begun.terminate();
        if (worker === begun) worker = null;
        reject(new Error(reason));
      };
      const clock = setTimeout(() => fail(lab.tr("Python did not start within 90 seconds")), BOOT);
      begun.onerror = (event) => fail(event.message || lab.tr("the worker could not be started"));
      begun.onmessage = ({ data }) => {
        if (data.memory) memory = data.memory;
        if (data.broken) fail(data.broken);
        else if (data.booted) { clearTimeout(clock); resolve(); }
        else hear(data);
      };
    });
    begun.postMessage({ boot: { base: new URL("../laboratory/", HERE).href, memory, language: document.documentElement.lang } });
  }

  function hear({ id, progress, answer }) {
    const question = asked.get(id);
    if (!question) return;
    clearTimeout(question.clock);
    if (progress) {
      question.clock = setTimeout(() => end(lab.tr("The search was stopped: it gave no sign of life for 20 seconds.")), SILENCE);
      question.tell(progress);
      return;
    }
    asked.delete(id);
    if (answer && answer.wrong) question.reject(Object.assign(new Error(answer.wrong), { line: answer.line }));
    else question.resolve(answer);
  }

  async function ask(question, { patience = PATIENCE, tell = () => {} } = {}) {
    start();
    await ready;
    const id = ++number;
    return new Promise((resolve, reject) => {
      const clock = setTimeout(() => end(lab.tr("Your rule did not come to an end within 6 seconds, and was stopped.")), patience);
      asked.set(id, { resolve, reject, clock, tell });
      worker.postMessage({ id, question });
    });
  }

  // Ends whatever runs. The next Python starts from the memory of the first, which takes a second or two.
  function end(reason) {
    if (worker) worker.terminate();
    worker = null;
    for (const { reject, clock } of asked.values()) { clearTimeout(clock); reject(new Error(reason)); }
    asked.clear();
    start();
  }

  lab.python = python;
})(window.ConsensusLab = window.ConsensusLab || {});
