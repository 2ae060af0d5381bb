"""Code that serves only what earlier versions offered. No present lesson needs it, so build nothing new on it.

`old_names.py` leads the old import paths here. The only other code of this kind is an alias of one line for a renamed
method, which has to stay in its class; its comment names the version that it serves.
"""
