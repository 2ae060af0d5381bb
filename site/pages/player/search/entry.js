// Answers the queries of the theme's search box in place of the theme's own worker, which cannot rank questions. That
// worker takes each word for a prefix, so that "a" matches every word that begins with an a, and it values one word in
// a heading above a thousand in the text. The theme still fetches the index and draws the results.
// This is the only script of this folder that every page loads. The others follow when the reader turns to the search.
(function () {
  "use strict";

  /** The types of the messages between the theme and its worker. */
  const [SETUP, READY, QUERY, RESULT] = [0, 1, 2, 3];
  const SCRIPTS = ["words.js", "synonyms.js", "tasks.js", "spelling.js", "sections.js", "query.js", "ranking.js", "results.js"];
  const thisScript = /** @type {HTMLScriptElement} */ (document.currentScript).src;
  const postToWorker = Worker.prototype.postMessage;
  /** @type {WeakMap<Worker, import("./results.js").Search>} */
  const searchInPlaceOf = new WeakMap();

  /** @param {string} file */
  function load(file) {
    return new Promise((resolve, reject) => {
      const script = document.createElement("script");
      script.src = new URL(file, thisScript).href;
      script.async = false; // The scripts are fetched together, but run in the order of the list.
      script.onload = resolve;
      script.onerror = () => reject(new Error(`${script.src} cannot be loaded`));
      document.head.append(script);
    });
  }

  /**
   * Send the theme a message as if it came from its worker, which never replies before `postMessage` has returned.
   * @param {Worker} worker
   * @param {{ type: number, data?: unknown }} message
   */
  function reply(worker, message) {
    queueMicrotask(() => worker.dispatchEvent(new MessageEvent("message", { data: message })));
  }

  /**
   * @param {Worker} worker
   * @param {{ data: { docs: import("./sections.js").Entry[] } }} setup
   */
  async function takeOver(worker, setup) {
    try {
      await Promise.all(SCRIPTS.map(load));
    } catch {
      // The connection has broken since the index arrived. The theme's own search is better than none.
      postToWorker.call(worker, setup);
      return;
    }
    searchInPlaceOf.set(worker, await ConsensusLab.search.searchIn(setup.data.docs));
    reply(worker, { type: READY });
  }

  /**
   * Messages to other workers pass through unchanged. So do those of Zensical's search, whose index has no `docs`.
   * @this {Worker}
   * @param {any} message
   * @param {any} [options]
   */
  Worker.prototype.postMessage = function (message, options) {
    const search = searchInPlaceOf.get(this);
    if (message?.type === SETUP && message.data?.docs) {
      takeOver(this, message);
    } else if (search && message.type === QUERY) {
      reply(this, { type: RESULT, data: search(message.data) });
    } else {
      postToWorker.call(this, message, options);
    }
  };
})();
