# An old import path, which a starting file uses. Only editors and type checkers read this: see old_versions/README.md.
