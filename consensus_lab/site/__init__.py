"""Builds the course site. The pages' figures, tables and code come from the current package, through a cache.

The pages are Markdown files in `site/pages`. A marker such as ``<!-- trace: two-phase-commit/commits -->`` stands where
a figure belongs. The build never changes its sources, and it knows no protocol: only the pages name them.

Begin with `pages.py`, which expands the markers, and then read `build.py`. README.md in this folder is the guide. This
marker lists a protocol's invariants, as its code states them:

    >>> from consensus_lab.site.pages import expand
    >>> print(expand("<!-- invariants: ping -->", "page.md").strip())
    - **SUCCESS**: if the caller reports success, the seat is booked.
    - **FAILURE**: if the caller reports failure, the seat is not booked.
    - **ONCE**: no seat is booked twice.
"""
