// Draws a turn on a slide of a lecture: the board as one node knows it with its moves, the run of a move, or its
// verdict. The data, including where each key leads, comes from consensus_lab/site/lectures.py.
(function (lab) {
  "use strict";

  /** @typedef {{ wide: string, narrow: string }} Picture */
  /** @typedef {Picture & { sentence: string, headline?: string, narration: string, details?: Picture }} Round */
  /** @typedef {{ text: string, result: string, verdict: string, why: string, start: number, rounds: Round[] }} Move */
  /** @typedef {{ stage: string, move: number | null, index: number | null, title: string, keys: string }} Click */
  /** @typedef {{ question: string, answer: string, picture: Picture, moves: Move[] }} Turn */
  /** @typedef {{ isWide: boolean, showsDetails: boolean, play: ((click: number) => void) | null }} Options */

  /** @type {Record<string, string>} */
  const SIGNS = { protocol: "✓", violation: "✗", stall: "✗", "no harm found": "~" };

  /** The question or the answer, and the numbered moves. Only the answer marks the verdicts.
   * @param {Turn} turn @param {Click} click @param {Options} options */
  function choices(turn, click, { play }) {
    const isAnswered = click.stage === "answer";
    const list = lab.element("ol", "slide-moves");
    turn.moves.forEach((move, index) => {
      const item = lab.element("li", "", move.text);
      if (index === click.move) item.ariaCurrent = "true";
      if (isAnswered) {
        const sign = lab.element("span", "slide-sign", SIGNS[move.result]);
        item.append(" ", Object.assign(sign, { role: "img", ariaLabel: move.verdict, title: move.verdict }));
        item.classList.toggle("slide-protocols-move", move.result === "protocol");
      }
      if (play) item.addEventListener("click", () => play(move.start));
      list.append(item);
    });
    const text = isAnswered ? lab.element("p", "slide-sentence", turn.answer) : lab.element("p", "slide-question", turn.question);
    return [text, list];
  }

  /** What has happened in a round of a move's run, or the verdict after the last round.
   * @param {Move} move @param {Round} round @param {Click} click @param {Options} options */
  function wordsOfRun(move, round, click, { showsDetails }) {
    if (click.stage === "verdict") {
      return [lab.element("p", "slide-verdict", `${SIGNS[move.result]} ${move.verdict}`), lab.element("p", "", move.why)];
    }
    const sentence = showsDetails ? round.sentence : round.headline || round.sentence;
    return [lab.element("p", "slide-sentence", sentence), lab.element("p", "", round.narration)];
  }

  /** The element that shows one click of a turn. `play` shows another click, if the viewer may choose a move here.
   * @param {Turn} turn @param {Click} click @param {Options} options */
  function slideTurn(turn, click, options) {
    const slide = lab.element("div", "slide-run slide-turn");
    const words = lab.element("div", "slide-words");
    let picture = turn.picture;
    if (click.move === null || click.stage === "pointing") {
      slide.classList.add("slide-choosing");
      words.append(...choices(turn, click, options));
    } else {
      const move = turn.moves[click.move];
      const round = move.rounds[click.index ?? move.rounds.length - 1];
      picture = (options.showsDetails && round.details) || round;
      words.append(...wordsOfRun(move, round, click, options));
    }
    const head = lab.element("header");
    head.append(lab.element("h2", "", click.title), lab.element("small", "", click.keys));
    const board = lab.element("div", "slide-picture");
    board.innerHTML = options.isWide ? picture.wide : picture.narrow;
    slide.append(head, board, words);
    return slide;
  }

  lab.slideTurn = slideTurn;
})(window.ConsensusLab = window.ConsensusLab || {});
