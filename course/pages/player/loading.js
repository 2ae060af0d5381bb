// Fetches the stories of figures, each from a script of its own, because a page that was opened as a file may load
// scripts and nothing else. The script calls ConsensusLab.receive with the story.
(function (lab) {
  "use strict";

  const asked = new Map(); // the story's name: {promise, resolve}

  function fetchStory(name, file) {
    if (!asked.has(name)) {
      const answer = {};
      answer.promise = new Promise((resolve, reject) => {
        answer.resolve = resolve;
        const script = Object.assign(document.createElement("script"), { src: file });
        script.onerror = () => { asked.delete(name); reject(new Error(`${file} cannot be loaded`)); };
        document.head.append(script);
      });
      asked.set(name, answer);
    }
    return asked.get(name).promise;
  }

  function receive(name, data) { asked.get(name)?.resolve(data); }

  const waiting = new Map(); // what to do when an element is about to come into sight
  const watch = new IntersectionObserver((entries) => {
    for (const { target } of entries.filter((entry) => entry.isIntersecting)) {
      watch.unobserve(target);
      waiting.get(target)();
      waiting.delete(target);
    }
  }, { rootMargin: "300px" });

  // Calls `then` once, when the element is about to come into sight.
  function whenNear(element, then) {
    waiting.set(element, then);
    watch.observe(element);
  }

  Object.assign(lab, { fetchStory, receive, whenNear });
})(window.ConsensusLab = window.ConsensusLab || {});
