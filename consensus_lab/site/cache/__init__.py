"""The cache of the site's slow parts, such as figures, and the worker processes that fill it.

A stale figure would be a false picture. So each part is stored under a checksum of every file that it may depend on
(`inputs`, `parts`), and only a process that started after those files were read may store it (`workers`, `backlog`).
Begin with `parts`.
"""
