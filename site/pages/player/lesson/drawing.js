// Asks a lesson's Python for a run, with only the pictures that fit the place where it will be shown.
// That Python forgets everything at each grading. So to get other pictures, the run repeats its whole request.
// The sentences from that Python mark their code with backticks, which `withCode` turns into elements.
(function (lab) {
  "use strict";

  const { make, shapesOf } = lab.lesson;

  /** @typedef {{ size: string, details: boolean }} Rendition */
  /** @typedef {(rendition: Rendition) => Promise<any>} Ask */

  /**
   * Calls a function that answers with a run, such as "MODULE:game".
   * @param {HTMLElement} holder
   * @param {any} grader
   * @param {string} name
   * @param {object} values
   */
  function drawCall(holder, grader, name, values) {
    const fixedValues = structuredClone(values); // The student may go on editing the files.
    return draw(holder, (rendition) => grader.call(name, { ...fixedValues, rendition }));
  }

  /**
   * Draws the run of a failed test.
   * @param {HTMLElement} holder
   * @param {any} grader
   * @param {object} run
   */
  function drawTrace(holder, grader, run) {
    return draw(holder, (rendition) => grader.draw(run, rendition));
  }

  /** @param {HTMLElement} holder @param {Ask} ask */
  async function draw(holder, ask) {
    await Promise.resolve(); // The caller may be about to put the holder on the page.
    const answer = await ask({ size: lab.sizeFor(holder, widthInside(holder)), details: false });
    const deck = deckOf(answer);
    if (deck) deck.redraw = redraw.bind(null, ask);
    return answer;
  }

  /** @param {Ask} ask @param {Rendition} rendition @param {any} player */
  async function redraw(ask, rendition, player) {
    const { rounds } = player.deck;
    player.querySelector(".work-undrawn")?.remove();
    try {
      for (const [index, redrawn] of deckOf(await ask(rendition)).rounds.entries()) {
        // A rule that draws random numbers may take another course this time.
        if (redrawn.sentence !== rounds[index]?.sentence) break;
        // The student's code, or a stranger's, has run in that Python.
        lab.addPicture(rounds[index], lab.withPictures(redrawn, shapesOf), rendition);
      }
    } catch (error) {
      if (error instanceof DOMException && error.name === "AbortError") return;
      const reason = error instanceof Error ? error.message : String(error);
      player.append(make("p.work-undrawn.lab-note", { role: "status" }, lab.tr("This run cannot be drawn: {reason}", { reason })));
    }
  }

  /** The answer of a game or a prediction contains its run. @param {any} answer */
  function deckOf(answer) {
    return (answer?.run ?? answer)?.deck;
  }

  /**
   * The room for an element's content. A hidden element is expected to fill its parent.
   * @param {HTMLElement | null} element
   * @returns {number}
   */
  function widthInside(element) {
    if (!element?.isConnected) return innerWidth;
    const { paddingLeft, paddingRight } = getComputedStyle(element);
    const width = element.clientWidth || widthInside(element.parentElement);
    return width - Number.parseFloat(paddingLeft) - Number.parseFloat(paddingRight);
  }

  /**
   * The pieces of a sentence, in which the text between two backticks is code. A single backtick stays as it is.
   * @param {string} sentence
   */
  function withCode(sentence) {
    return sentence.split(/`([^`\n]+)`/).map((piece, index) => (index % 2 ? make("code", piece) : piece));
  }

  Object.assign(lab.lesson, { drawCall, drawTrace, withCode });
})(window.ConsensusLab);
