// Answers every request from the reader's offline copy, which player/offline.js has made. It stands beside index.html,
// because a service worker serves only its own folder and those below it.
//
// One worker serves one build, whose name is in the worker's address. A browser lets a new worker wait until no page of
// the old one is open, or until the reader asks for it. So a page never gets files of two builds.
"use strict";

const ROOT = new URL("./", location).href;
const PREFIX = `consensus-lab-site ${ROOT} `;
const cacheName = PREFIX + new URL(location).searchParams.get("build");

async function requireWholeCopy() {
  if (!await caches.match(`${ROOT}offline.json`, { cacheName })) throw new Error("the offline copy is not whole");
}

async function replaceOtherBuilds() {
  for (const name of await caches.keys()) if (name.startsWith(PREFIX) && name !== cacheName) await caches.delete(name);
  await clients.claim();
}

async function answer(request, path) {
  // Some hosts show their pages without ".html".
  for (const file of path.endsWith("/") ? [`${path}index.html`] : [path, `${path}.html`]) {
    const kept = await caches.match(file, { cacheName }).catch(() => null);
    if (kept) return kept;
  }
  return fetch(request);
}

addEventListener("install", (event) => event.waitUntil(requireWholeCopy()));
addEventListener("activate", (event) => event.waitUntil(replaceOtherBuilds()));
addEventListener("message", ({ data }) => { if (data === "take over") skipWaiting(); });
addEventListener("fetch", (event) => {
  const { origin, pathname, searchParams } = new URL(event.request.url);
  const ours = ["GET", "HEAD"].includes(event.request.method) && (origin + pathname).startsWith(ROOT);
  if (ours && !searchParams.has("for-offline-copy")) event.respondWith(answer(event.request, origin + pathname));
});
