"""Parts of earlier pictures that today's board does without, but to which released import paths lead."""

from dataclasses import replace

from consensus_lab.board.slide import Scene
from consensus_lab.board.terminal.fitting import pruned
from consensus_lab.presentation.picture import Tree

PROCESSORS = ("Forward", "Prep", "Proposal", "Sync", "Commit", "Final")
"""The rows of the table that showed ZooKeeper's request processors."""


def with_fewer_items(scene: Scene, most: int) -> Scene:
    """The scene with at most so many lines in its tree."""
    body = scene.board.body
    return replace(scene, board=scene.board._replace(body=pruned(body, most))) if isinstance(body, Tree) else scene
