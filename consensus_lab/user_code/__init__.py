"""Loads the code that a learner or a teacher has written, and keeps its mistakes from doing harm.

Begin with `user_modules`, which imports a user's file. `user_files` reads its text, and `syntax_trees` parses it
without running it. `joining` puts a learner's rules into the library's classes, and `wrapping` watches their calls.
`time_limit` stops an endless loop, and `debugging` and `breakpoints` let a learner stop in a rule:

    >>> import tempfile
    >>> from pathlib import Path
    >>> from consensus_lab.user_code.user_modules import load_module
    >>> with tempfile.TemporaryDirectory() as folder:
    ...     file = Path(folder, "mine.py")
    ...     _ = file.write_text("MAJORITY = 5 // 2 + 1")
    ...     load_module(file).MAJORITY
    3
"""
