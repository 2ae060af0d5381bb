"""What a protocol's `board.py` is written with: the picture of a state, and the facts from which sentences are made.

These are plain values, and no run depends on them. `consensus_lab.board` draws them in a terminal and as SVG.
"""
