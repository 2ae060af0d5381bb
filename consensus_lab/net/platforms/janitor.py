"""A program that removes a folder when its standard input ends, which it does when its parent is killed.

The servers cannot do that themselves: a test may have killed them all, and on Windows no process can delete the log
that it writes. They end at the same moment, and may write a last file, so this tries until the folder is gone.
"""

import os
import sys

TRIES, AGAIN_AFTER = 200, 0.05  # seconds


def main(folder: str) -> None:
    os.read(0, 1)
    import shutil  # only now: most of the time the parent ends this process, and removes the folder itself
    import time

    for _ in range(TRIES):
        shutil.rmtree(folder, ignore_errors=True)
        if not os.path.exists(folder):
            return
        time.sleep(AGAIN_AFTER)


if __name__ == "__main__":
    main(sys.argv[1])
