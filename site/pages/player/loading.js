// Fetches the stories of figures, each from a script of its own, because a page that was opened as a file may load
// scripts and nothing else. The script calls ConsensusLab.receive with the story, or with a promise of it.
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

  // In the file of a story's rounds, a picture is a list of the numbers of its lines. It is joined only when it is needed,
  // because a figure opens with one picture, and has four for each round.
  async function fetchRounds(name, file) {
    const { lines, ...deck } = await fetchStory(`${name} rounds`, file);
    const whole = (numbers) => numbers?.map((number) => lines[number]).join("\n");
    const joining = ({ wide, narrow, details, ...rest }) => ({
      ...rest,
      get wide() { return whole(wide); },
      get narrow() { return whole(narrow); },
      details: details && joining(details),
    });
    return { ...deck, rounds: deck.rounds.map((round) => joining({ narrow: round.wide, ...round })) };
  }

  // A round in which `changed` is applied to each picture that it has, including those with details.
  function withPictures(round, changed) {
    const both = ({ wide, narrow }) => ({ wide: wide && changed(wide), narrow: narrow && changed(narrow) });
    return { ...round, ...both(round), details: round.details && both(round.details) };
  }

  function receive(name, data) { asked.get(name)?.resolve(data); }

  const waiting = new Map(); // what to do when an element is about to come into sight
  const watch = new IntersectionObserver((entries) => {
    for (const { target } of entries.filter((entry) => entry.isIntersecting)) {
      const then = waiting.get(target); // after fast scrolling, one call may report an element twice
      watch.unobserve(target);
      waiting.delete(target);
      then?.();
    }
  }, { rootMargin: "300px" });

  // Calls `then` once, when the element is about to come into sight.
  function whenNear(element, then) {
    waiting.set(element, then);
    watch.observe(element);
  }

  // Shows in `holder` how far Python has come, until the function that it returns is called.
  function showLoading(holder) {
    const bar = Object.assign(lab.element("progress"), { value: 0, ariaLabel: lab.tr("Starting Python …") }), amount = lab.element("span");
    const megabytes = (bytes) => (bytes / 1e6).toFixed(1);
    const words = document.createTextNode(lab.tr("Starting Python …"));
    const say = (sentence) => { if (words.data !== sentence) words.data = sentence; }; // a screen reader says each change
    const wait = ({ detail: { sentence } }) => { say(sentence); bar.remove(); };
    const show = ({ detail: { loaded, total } }) => {
      say(lab.tr("Starting Python …"));
      if (!bar.parentNode) words.after(bar);
      bar.value = (0.8 * loaded) / total; // the rest is for the start itself
      amount.textContent = loaded < total ? `${megabytes(loaded)} / ${megabytes(total)} MB` : "";
    };
    amount.setAttribute("aria-hidden", "true"); // a screen reader would say each change
    holder.replaceChildren(words, bar, amount);
    addEventListener("python-progress", show);
    addEventListener("python-arriving", wait);
    return () => { removeEventListener("python-progress", show); removeEventListener("python-arriving", wait); holder.replaceChildren(); };
  }

  const isPhone = () => matchMedia("(max-width: 40em), (pointer: coarse) and (max-height: 30em)").matches;

  // Python is a large download. Where that may cost money, it waits until the reader asks for something that needs it.
  const mayPrefetch = () => !isPhone() && !navigator.connection?.saveData;

  Object.assign(lab, { isPhone, mayPrefetch, showLoading, fetchStory, fetchRounds, withPictures, receive, whenNear });
})(window.ConsensusLab = window.ConsensusLab || {});
