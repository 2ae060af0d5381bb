// The theme fetches and reads the search index (0.6 MB) with every page, before the first figure is drawn. Here it waits
// until the reader turns to the search.
(function () {
  "use strict";

  const { open, send } = XMLHttpRequest.prototype;
  if (location.protocol === "file:" || /[?&]q=/.test(location.search)) return;

  XMLHttpRequest.prototype.open = function (method, url, ...more) {
    this.isIndex = String(url).endsWith("/search_index.json");
    return open.call(this, method, url, ...more);
  };

  XMLHttpRequest.prototype.send = function (body) {
    if (!this.isIndex) return send.call(this, body);
    const search = (event) => {
      if (!event.target.closest(".md-search")) return;
      document.removeEventListener("focusin", search);
      send.call(this, body);
    };
    document.addEventListener("focusin", search);
  };
})();
