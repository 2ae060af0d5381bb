"""Keeps Python's garbage collector from delaying keys on a live board.

A full collection examines every object, and the rounds of a busy ensemble consist of so many that it takes longer than
a key may wait. It is also needless, because rounds have no reference cycles, so Python frees them without a collection.
The only cycles that a running board creates are among the lines of a picture, and these are garbage as soon as the
picture is on the screen (see `Canvas.render_lines`). It is therefore enough to examine the *young* objects, which were
created since the last collection, provided that this happens between two pictures.
"""

import gc
import sys

NEVER = 1 << 30
"""A threshold that Python's collector does not reach."""
MOST_GROWTH = 3
"""A full collection is due when the number of objects has grown by this factor. Other screens do leave old cycles."""


class Collector:
    """Decides when the garbage of this process is collected."""

    def __init__(self) -> None:
        self._blocks_in_use = 0  # about the number of objects that were left after the last full collection

    def take_over(self) -> None:
        """Call this after the first picture. From then on, `collect` must be called regularly."""
        gc.freeze()  # No collection needs to examine what the program has loaded, which is most of the memory.
        youngest_threshold, _, _ = gc.get_threshold()
        gc.set_threshold(youngest_threshold, NEVER, NEVER)
        self._blocks_in_use = sys.getallocatedblocks()

    def collect(self) -> None:
        """Collect the young garbage, and the old garbage too if it may have piled up."""
        gc.collect(generation=1)
        if sys.getallocatedblocks() > MOST_GROWTH * self._blocks_in_use:
            gc.collect()
            self._blocks_in_use = sys.getallocatedblocks()
