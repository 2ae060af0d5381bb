"""The simulator behind a figure of the course site: a reader takes over a story, chooses the next steps, and edits
rules.

This package runs in the reader's browser, in Pyodide, so it imports nothing that needs a process, a socket or a package
from PyPI. The page asks by JSON (`questions`), `live_story` answers, and `edited_rules` reads the reader's code.
"""
