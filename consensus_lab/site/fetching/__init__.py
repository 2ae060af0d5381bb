"""Fetches the third-party code that the site serves, in pinned versions, and keeps it in the user's cache.

Begin with `pinned`, which fetches the files of an npm package, and `package_cache`, which keeps them.
"""
