// A link holds a run: the story, its choices and the edited rules, compressed, behind the # that no server is sent. It may
// hold somebody else's code, so nothing runs until the reader has seen the rules and presses the button.
(function (lab) {
  "use strict";

  const FORM = /^#([\w-]+)&run=([\w-]+)$/;

  async function through(stream, data) {
    return new Response(new Blob([data]).stream().pipeThrough(stream)).arrayBuffer();
  }

  async function linkTo(laboratory) {
    const { figure, story, edits } = laboratory, taken = await laboratory.ask({ ask: "way" });
    const packed = await through(new CompressionStream("deflate-raw"), JSON.stringify({ version: 1, story, edits, taken }));
    const text = btoa(String.fromCharCode(...new Uint8Array(packed))).replace(/\+/g, "-").replace(/\//g, "_").replace(/=+$/, "");
    return `${location.href.split("#")[0]}#${figure.id}&run=${text}`;
  }

  async function read(text) {
    const packed = Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (letter) => letter.charCodeAt(0));
    const run = JSON.parse(await new Response(await through(new DecompressionStream("deflate-raw"), packed)).text());
    if (run.version !== 1) throw new Error(lab.tr("this link was made by a newer version of the site"));
    return run;
  }

  async function openLinked() {
    const [, id, text] = FORM.exec(location.hash) || [];
    const player = id && document.querySelector(`#${id} trace-player`);
    if (!player) return;
    player.closest("figure").scrollIntoView();
    await (player.ready || Promise.resolve());
    const { laboratory } = player;
    try {
      const { edits, taken } = await read(text);
      const rules = Object.entries(edits);
      laboratory.linked = { edits, taken: taken.map((choice) => [choice, null]) };
      laboratory.button.textContent = [lab.tr("Open the linked run: {count} steps", { count: taken.length }),
        ...(rules.length ? [lab.tr("with another {rules}", { rules: rules.map(([name]) => name).join(", ") })] : [])].join(", ");
      const shown = rules.map(([, source]) => lab.element("pre", "lab-linked", source));
      player.querySelector(".tp-controls").after(...shown);
      laboratory.button.addEventListener("click", () => shown.forEach((rule) => rule.remove()), { once: true });
    } catch (error) { laboratory.refuse(lab.tr("the link cannot be read ({reason})", { reason: error.message })); }
  }

  // An address such as paxos.html?step=23#story-duel opens the figure at the round of this step.
  async function openStep() {
    const step = Number(new URLSearchParams(location.search).get("step"));
    const player = step > 0 && /^#story-[\w-]+$/.test(location.hash) && document.querySelector(`${location.hash} trace-player`);
    if (!player) return;
    await player.ready;
    player.go(step);
  }

  Object.assign(lab, { linkTo, openLinked });
  addEventListener("DOMContentLoaded", openLinked);
  addEventListener("DOMContentLoaded", openStep);
  addEventListener("hashchange", openLinked);
  if (document.readyState !== "loading") openLinked();
})(window.ConsensusLab = window.ConsensusLab || {});
