"""Boards without a story, and what a viewer can do to any run besides faults. The screen and the site share them."""
