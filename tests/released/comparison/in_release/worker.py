"""Calls the functions of the scripts in this folder. Each line of input asks for one call, and is answered by one line.

These scripts run inside each compared release, and inside today's code, too. So they import nothing from `tests`, and
they use only names that all of those versions have. An old import path will do, because today's code still knows it.
"""

import importlib
import json
import os
import sys
import traceback
from contextlib import chdir


def main() -> None:
    # Whatever the called code prints must not get between the answers, and it must not read the questions.
    answers = os.fdopen(os.dup(1), "w", encoding="utf-8")
    questions = os.fdopen(os.dup(0), encoding="utf-8")
    os.dup2(2, 1)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    for line in questions:
        folder, name, arguments = json.loads(line)
        script, _, function = name.partition(".")
        try:
            with chdir(folder):
                answer = {"result": getattr(importlib.import_module(script), function)(*arguments)}
        except Exception:
            answer = {"error": traceback.format_exc()}
        print(json.dumps(answer), file=answers, flush=True)


if __name__ == "__main__":
    sys.exit(main())
