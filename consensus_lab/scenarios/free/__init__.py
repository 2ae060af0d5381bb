"""Boards without a story, and what a viewer can do to any run besides faults. The screen and the site share them.

Begin with `boards` for the free boards, and with `experiments` for what a viewer can do.
"""
