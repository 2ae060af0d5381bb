"""The script with which a child Python begins. `installation.python_command` builds its command line:

    python -P child_main.py [--working-folder] (-m MODULE | -c CODE) [ARGUMENT ...]

A child must run the same copy of the package as its parent, even if that copy is not installed. But the folder that
holds the package must not come first on the import path, as it would through PYTHONPATH. In a clone, students keep
their own files there, and their queue.py would replace Python's. So this script imports the package by its location.
"""

import os
import runpy
import sys
from contextlib import suppress
from importlib.machinery import PathFinder
from importlib.util import module_from_spec


def import_this_package() -> None:
    parent_folder, name = os.path.split(os.path.dirname(__file__))
    spec = PathFinder.find_spec(name, [parent_folder])
    assert spec is not None
    assert spec.loader is not None
    package = module_from_spec(spec)
    sys.modules[name] = package
    spec.loader.exec_module(package)


def main(words: list[str]) -> None:
    if words[0] == "--working-folder":
        words = words[1:]
        with suppress(OSError):  # The folder may have been deleted.
            sys.path.append(os.getcwd())
    option, target, *arguments = words
    sys.argv = [option, *arguments]  # Python itself does the same for -m and -c.
    import_this_package()
    if option == "-m":
        runpy.run_module(target, run_name="__main__", alter_sys=True)
    else:
        exec(target, {"__name__": "__main__"})


if __name__ == "__main__":
    main(sys.argv[1:])
