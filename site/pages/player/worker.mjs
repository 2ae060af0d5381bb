// Pyodide, and this project's simulator in it. The page first sends {boot}: where the files are, and the memory of an
// earlier Python, if there was one, from which the next one starts much faster. After that it sends questions.
let answer;

async function boot({ base, memory, language }) {
  new WebAssembly.Module(Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0)); // throws where a policy forbids it: Pyodide would wait
  const code = fetch(`${base}consensus_lab.zip`).then((found) => found.arrayBuffer());
  const sentences = language === "en" ? null : fetch(`${base}${language}.json`).then((found) => (found.ok ? found.json() : {}));
  const { loadPyodide } = await import(`${base}pyodide.mjs`);
  // Pyodide copies a snapshot into a heap of the initial size, and fails if the first Python's heap had grown beyond it.
  async function createPyodideModule(settings) {
    const { default: create } = await import(`${base}pyodide.asm.mjs`);
    const made = await create(settings);
    if (made.HEAP8.length < memory.length) made.growMemory(memory.length);
    return made;
  }
  const keep = memory ? { _loadSnapshot: memory, createPyodideModule } : { _makeSnapshot: true };
  const python = await loadPyodide({ indexURL: base, ...keep });
  python.unpackArchive(await code, "zip");
  python.runPython("from consensus_lab.site.browser.questions import answer");
  answer = python.globals.get("answer");
  const kept = memory ? null : python.makeMemorySnapshot();
  if (sentences) python.pyimport("consensus_lab.language.sentences").speak(python.toPy(await sentences), language);
  postMessage({ booted: true, memory: kept });
}

addEventListener("message", ({ data: { boot: how, question } }) => {
  if (how) {
    boot(how).catch((error) => postMessage({ broken: String(error) }));
    return;
  }
  const tell = (progress) => postMessage({ progress: JSON.parse(progress) });
  try { postMessage({ answer: JSON.parse(answer(JSON.stringify(question), tell)) }); }
  catch (error) { postMessage({ broken: String(error).trim().split("\n").pop() }); } // Python itself has failed, as when its memory is full
});
