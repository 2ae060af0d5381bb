// The player's words in the language of the page. English stands in the code; the pages of another language load its words
// before this, as ConsensusLab.words. A sentence may have values: tr("Step {number}", { number: 3 }).
(function (lab) {
  "use strict";

  const words = lab.words || {};

  function tr(sentence, values = {}) {
    return (words[sentence] || sentence).replace(/\{(\w+)\}/g, (whole, name) => (name in values ? values[name] : whole));
  }

  lab.tr = tr;
})(window.ConsensusLab = window.ConsensusLab || {});
