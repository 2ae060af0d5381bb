"""Code that serves only what earlier versions offered. No present lesson needs it, so build nothing new on it.

`import_paths` leads old import paths to the code of today, or to the other modules here. Outside this package there is
only what cannot stand apart: an alias of one line for a renamed method, which has to stay in its class, and the readers
of stored files, which know every version of their format. Their comments name the version that they serve.
"""
