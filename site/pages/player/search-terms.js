// Lets the search look for a Chinese term as a whole. The theme cuts a Chinese query into words of the index, but never
// looks at the query's last letter: 分布式锁 becomes 分布式, and 分桶 becomes 分. So a term of site/search.zh.yml,
// which the index has as a tag, gets one more letter for the theme to ignore.
(function () {
  "use strict";

  const [SETUP, QUERY] = [0, 2]; // the theme's messages to its worker
  const SPARE = "〇";
  const { postMessage } = Worker.prototype;
  let terms = [];

  const whole = (letters) => (terms.some((term) => letters.endsWith(term)) ? letters + SPARE : letters);

  Worker.prototype.postMessage = function (message, ...more) {
    if (message?.type === SETUP && message.data?.docs) {
      terms = [...new Set(message.data.docs.flatMap((page) => page.tags ?? []))].flatMap((tag) => tag.split(" "));
    } else if (message?.type === QUERY && typeof message.data === "string") {
      message = { ...message, data: message.data.replace(/\p{sc=Han}+/gu, whole) };
    }
    return postMessage.call(this, message, ...more);
  };
})();
