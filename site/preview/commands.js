// Only the local server adds this script to a page. After `make serve`, the reader's shell doesn't know the command
// consensus-lab, so the page's commands get the program's path. See consensus_lab/language/typed_commands.py.
(function () {
  "use strict";

  const NAME = "consensus-lab";
  const { program = NAME, command = "" } = /** @type {HTMLScriptElement} */ (document.currentScript).dataset;
  if (program === NAME) return;
  const START_OF_A_COMMAND = new RegExp(command, "y");

  /** @param {Node} root */
  function textsWithTheName(root) {
    const texts = [];
    const nodes = document.createNodeIterator(root, NodeFilter.SHOW_TEXT);
    for (let node = nodes.nextNode(); node; node = nodes.nextNode()) {
      if (node.nodeValue?.includes(NAME)) texts.push(/** @type {Text} */ (node));
    }
    return texts;
  }

  /** @param {Text} text */
  function makeRunnable(text) {
    const parent = text.parentElement;
    if (!parent || parent.closest("code-editor, textarea, script, nav, h1, h2, h3, h4")) return;
    // In a listing, the next word may be in another element.
    const rest = new Range();
    rest.selectNodeContents(parent.closest("code") ?? parent);
    rest.setStartBefore(text);
    const textAndRest = rest.toString();
    text.data = text.data.replaceAll(NAME, (name, offset) => {
      START_OF_A_COMMAND.lastIndex = offset;
      return START_OF_A_COMMAND.test(textAndRest) ? program : name;
    });
  }

  textsWithTheName(document.body).forEach(makeRunnable);
  new MutationObserver((changes) => {
    const added = changes.flatMap((change) => [...change.addedNodes]);
    added.flatMap(textsWithTheName).forEach(makeRunnable);
  }).observe(document.body, { childList: true, subtree: true });
})();
