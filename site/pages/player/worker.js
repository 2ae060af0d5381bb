// Pyodide with this project in it, for the figures of a page or for one lesson. The page (python.js) first sends {boot}
// with all files, and then questions. consensus_lab/site/browser/worker.py is the other side.
const PACKAGES = "/lib/python3.14/site-packages";
const MEGABYTE = 2 ** 20;
const MOST_MEMORY = 400 * MEGABYTE; // beyond it, Python raises MemoryError
const BLOATED = 80 * MEGABYTE; // memory never shrinks, so a lesson's worker that has grown by more is replaced
const ENVIRONMENT = { PYTHONHASHSEED: "0", PYTEST_DISABLE_PLUGIN_AUTOLOAD: "1", LANG: "C.UTF-8" };

let runtime, answer; // Emscripten's module; the Python function that answers
let clean = null; // of a lesson: its memory before any code of the student's ran

// -- processor time and signals ----------------------------------------------------------------------------------------

// Python asks its interrupt buffer for a signal after every 50 calls and turns of loops. That buffer is meant to be
// shared memory, which needs special headers, but any object will do. This one counts how often it is asked. The count
// is a clock of processor time that stands still while the laptop is busy or asleep, so a slow one loses no points.
// A loop around a long call into C is counted far too slowly, so a share of the real time counts, if that is more.
const POLLS = 100000; // count as a second; solutions then count 0.2 to 1.3 times their time on the command line
const BATCH = 16; // polls between two looks at the real time
const SHARE = 0.1;
const timers = new Map(); // by signal: {pause, due}
let polls = 0, seconds = 0, looked = 0, heard = 0;

const signals = {
  get 0() {
    if (++polls < BATCH) return 0;
    const now = performance.now() / 1000;
    seconds += Math.max(BATCH / POLLS, SHARE * Math.min(now - looked, 1));
    [polls, looked] = [0, now];
    if (now - heard > 1) { heard = now; postMessage({ alive: true }); }
    for (const [signal, timer] of timers) {
      if (timer.pause && seconds >= timer.due) { timer.due = seconds + timer.pause; return signal; }
    }
    return 0;
  },
  set 0(_) {},
};

// WebWorker in user_code/time_limit.py.
const system = {
  clock: () => seconds,
  timer(signal, pause) {
    const before = timers.get(signal) ?? { pause: 0 };
    timers.set(signal, { pause, due: Math.min(seconds + pause, before.pause ? before.due : Infinity) });
    return before.pause;
  },
  tell(progress) { postMessage({ progress: JSON.parse(progress) }); },
  abort(stack) { postMessage({ broken: "stuck", stack }); },
};

// -- the start ---------------------------------------------------------------------------------------------------------

// The files of a tar, as [path, bytes]. A server may have taken the compression for its own, and then it is undone.
async function untar(blob) {
  const [first] = new Uint8Array(await blob.slice(0, 1).arrayBuffer());
  const plain = first === 0x1f ? blob.stream().pipeThrough(new DecompressionStream("gzip")) : blob;
  const bytes = new Uint8Array(await new Response(plain).arrayBuffer()), decoder = new TextDecoder(), files = [];
  for (let at = 0; bytes[at];) {
    const field = (from, to) => decoder.decode(bytes.subarray(at + from, at + to)).split("\0", 1)[0];
    const size = parseInt(field(124, 136), 8), folder = field(345, 500);
    files.push([(folder && `${folder}/`) + field(0, 100), bytes.subarray(at + 512, at + 512 + size)]);
    at += 512 + Math.ceil(size / 512) * 512;
  }
  return files;
}

// A snapshot holds the memory, but not the table of compiled functions that the memory refers to. So compiled modules
// (hypothesis has one) are linked before Python starts, where they get the same addresses with a snapshot and without.
function install(module, files) {
  for (const folder of new Set(files.map(([name]) => name.replace(/[^/]*$/, "")))) module.FS.mkdirTree(`${PACKAGES}/${folder}`);
  for (const [name, bytes] of files.splice(0)) {
    module.FS.writeFile(`${PACKAGES}/${name}`, bytes, { canOwn: true });
    if (name.endsWith(".so")) module.loadDynamicLibrary(`${PACKAGES}/${name}`, { global: false, nodelete: true }, {});
  }
  return `${module._malloc(4096)} ${module.wasmTable.length}`;
}

async function load({ base, library, archives, snapshot, compiled }, willKeep) {
  const [{ loadPyodide }, memory, interpreter, ...packed] = await Promise.all([
    import(`${base}pyodide.js`), snapshot?.memory.arrayBuffer(), ...archives.map(untar)]);
  const own = new Map([...interpreter.splice(0), ["python_stdlib.zip", library]]), files = packed.flat();
  const { default: create } = await import(URL.createObjectURL(new Blob([own.get("pyodide.asm.mjs")], { type: "text/javascript" })));
  // Pyodide would fetch and compile its parts. They are here already, and an earlier worker may have left its machine code.
  const module = compiled ?? await WebAssembly.compile(own.get("pyodide.asm.wasm"));
  own.delete("pyodide.asm.wasm");
  self.fetch = async (url) => new Response(own.get(String(url).split("/").pop()));
  WebAssembly.instantiateStreaming = async (_, imports) => ({ module, instance: await WebAssembly.instantiate(module, imports) });
  let layout;
  async function createPyodideModule(settings) {
    settings.onRuntimeInitialized = function () { layout = install(this, files); };
    runtime = await create(settings);
    if (snapshot && snapshot.layout !== layout) throw new Error("the snapshot does not fit");
    if (runtime.HEAP8.length < memory?.byteLength) runtime.growMemory(memory.byteLength); // Pyodide makes no room for it
    return runtime;
  }
  const python = await loadPyodide({
    indexURL: base, packageBaseUrl: base, env: { ...ENVIRONMENT }, stdout() {}, stderr() {},
    createPyodideModule, _loadSnapshot: memory, _makeSnapshot: willKeep,
  });
  own.clear();
  memory?.transfer?.(0); // frees it: Pyodide holds on to its options
  return { python, layout, module };
}

// A reader's code can call JavaScript, and may have come in a link. Take away the ways to stored work, to the snapshot,
// to other tabs and to the network. (`import()` is syntax and stays, but what it loads finds none of these either.)
function seal() {
  const ways = ["indexedDB", "caches", "navigator", "cookieStore", "webkitRequestFileSystem", "webkitRequestFileSystemSync",
    "Worker", "BroadcastChannel", "fetch", "XMLHttpRequest", "WebSocket", "WebSocketStream", "WebTransport", "EventSource"];
  for (let holder = self; holder; holder = Object.getPrototypeOf(holder)) for (const name of ways) delete holder[name];
}

function limitMemory() {
  const grow = WebAssembly.Memory.prototype.grow;
  WebAssembly.Memory.prototype.grow = function (pages) {
    if (this.buffer.byteLength + pages * 65536 > MOST_MEMORY) throw new RangeError("the memory is full");
    return grow.call(this, pages);
  };
}

// One snapshot serves all lessons: it grows by the imports of each lesson that is opened.
async function boot(how) {
  new WebAssembly.Module(Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0)); // throws where a policy forbids it: Pyodide would wait
  const { language, lesson } = how, prepared = how.snapshot?.prepared ?? [], isNew = !prepared.includes(lesson);
  const { python, layout, module } = await load(how, isNew);
  const entry = python.pyimport("consensus_lab.site.browser.worker");
  if (isNew) entry.prepare(language, lesson);
  const memory = isNew && python.makeMemorySnapshot();
  const snapshot = isNew && { memory: new Blob([memory]), layout, prepared: [...prepared, lesson] };
  memory.buffer?.transfer?.(0);
  answer = entry.connect(system, lesson);
  python.setInterruptBuffer(signals);
  seal();
  if (lesson) { limitMemory(); clean = runtime.HEAP8.slice(); }
  postMessage({ answer: { made: snapshot, compiled: module } });
}

// -- questions ---------------------------------------------------------------------------------------------------------

// What a new process is to the command line's grader. Between two questions no Python code is running, so its whole
// state is its memory and its open files. Copying takes a few hundredths of a second; a new worker would take a second.
function renew() {
  runtime.HEAP8.set(clean);
  runtime.HEAP8.fill(0, clean.length);
  for (const stream of runtime.FS.streams.slice(3)) if (stream) runtime.FS.close(stream);
  timers.clear();
  seconds = 0;
}

function reply({ question, fresh }) {
  if (fresh) renew();
  looked = performance.now() / 1000;
  const found = JSON.parse(answer(JSON.stringify(question)));
  postMessage({ answer: found, bloated: clean && runtime.HEAP8.length > clean.length + BLOATED });
}

// More files for a Python that is running: what a link of an earlier release needs.
async function add(archive) {
  install(runtime, await untar(archive));
  postMessage({ answer: null });
}

addEventListener("message", async ({ data }) => {
  try { await (data.boot ? boot(data.boot) : data.archive ? add(data.archive) : reply(data)); }
  catch (error) { postMessage({ broken: String(error).trim().split("\n").pop() }); } // Python itself has failed
});
