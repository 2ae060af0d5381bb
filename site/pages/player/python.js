// One Python for the page, in a worker. It is started when a reader first takes a figure over, and again after it had to
// be ended. `ask` sends a question to consensus_lab/site/browser/questions.py and promises its answer.
(function (lab) {
  "use strict";

  const HERE = document.currentScript.src;
  const BOOT = 90000; // milliseconds: where a file is missing, Pyodide waits for ever
  const PATIENCE = 30000; // for an answer, and between two signs of life of a search

  const python = { life: 0, ask, end, start };
  let worker = null, ready = null, memory = null;
  let asked = null; // the question that Python works on: {resolve, reject, clock, tell, late}
  let turn = Promise.resolve(); // questions wait for their turn, so that none is timed while another one runs

  function start() {
    if (worker) return ready;
    python.life += 1;
    if (location.protocol === "file:")
      return Promise.reject(new Error(lab.tr("a browser starts no Python for a page that was opened as a file; `python -m http.server` in its folder serves it")));
    const begun = worker = new Worker(new URL("worker.mjs", HERE), { type: "module" });
    ready = new Promise((resolve, reject) => {
      const fail = (reason) => {
        clearTimeout(clock);
        if (worker === begun) end(lab.tr("Python has stopped ({reason}). Try again.", { reason }));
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
    return ready;
  }

  function wait() {
    clearTimeout(asked.clock);
    asked.clock = setTimeout(() => end(asked.late), PATIENCE);
  }

  function hear({ progress, answer }) {
    if (!asked) return;
    if (progress) {
      wait();
      asked.tell(progress);
      return;
    }
    const { resolve, reject, clock } = asked;
    clearTimeout(clock);
    asked = null;
    if (answer && answer.wrong) reject(Object.assign(new Error(answer.wrong), { line: answer.line }));
    else resolve(answer);
  }

  // `edited`: whether rules of the reader's run. Only then may they be why no answer comes.
  function ask(question, { tell = () => {}, edited = false } = {}) {
    const late = edited
      ? lab.tr("No answer came within 30 seconds, so Python was stopped. Does your rule come to an end?")
      : lab.tr("No answer came within 30 seconds, so Python was stopped. Try again.");
    const answered = turn.then(start).then(() => new Promise((resolve, reject) => {
      asked = { resolve, reject, tell, late };
      wait();
      worker.postMessage({ question });
    }));
    turn = answered.catch(() => {});
    return answered;
  }

  // Ends whatever runs. The next Python starts from the memory of the first, which takes a second or two.
  function end(reason) {
    if (worker) worker.terminate();
    worker = null;
    if (!asked) return;
    clearTimeout(asked.clock);
    asked.reject(new Error(reason));
    asked = null;
  }

  lab.python = python;
})(window.ConsensusLab = window.ConsensusLab || {});
