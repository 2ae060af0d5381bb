// Run pytest in Python 3.14, which npm's package pyodide brings as WebAssembly.
// node pyodide.mjs PYODIDE REPOSITORY PACKAGES ARGUMENTS...
// PACKAGES: the folder with pytest and the other packages, all of them plain Python. There are no processes, threads or sockets.
const [pyodide, repository, packages, ...words] = process.argv.slice(2);
const { loadPyodide } = await import(pyodide);
const python = await loadPyodide({ env: { HOME: "/home", PYTHONDONTWRITEBYTECODE: "1", PYTEST_DISABLE_PLUGIN_AUTOLOAD: "1" } });
python.FS.mkdirTree("/repository");
python.FS.mkdirTree("/packages");
python.mountNodeFS("/repository", repository);
python.mountNodeFS("/packages", packages);
python.globals.set("words", python.toPy(words));
process.exit(await python.runPythonAsync(`
import os, sys
sys.path.append("/packages")
os.chdir("/repository")
import pytest
int(pytest.main(words))
`));
