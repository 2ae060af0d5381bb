"""``make sentences``: bring the catalogues of translations up to date, and list what is missing in them.

``make sentences ARGS=paxos`` prints each sentence of that file which lacks its counterpart, or whose English changed.
"""

import sys

from consensus_lab.language.catalogue import translations
from tests.language.sentences.catalogues import AREAS, FOLDER, files, gaps, update


def main() -> int:
    """Update every file, and print a line for each, or the sentences of the files that are named."""
    wanted = sys.argv[1:]
    unknown = [area for area in wanted if area not in AREAS]
    if unknown:
        sys.exit(f"there is no file {', '.join(unknown)}; there are {', '.join(AREAS)}")
    missing, known = 0, {code: translations(code) for code in {code for code, _ in files()}}
    for (code, area), file in files().items():
        if area in wanted or not wanted:
            catalogue = update(file, AREAS[area](), known[code])
            found = gaps(catalogue)
            missing += len(found)
            print(f"{file.relative_to(FOLDER.parent.parent)}: {len(found)} of {len(catalogue)} sentences are missing")
            if wanted:
                print(*(f"  {gap}" for gap in found), sep="\n")
    return 0 if missing == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
