"""What teaches Raft: its board, its stories, and the rest of its course material.

Begin with the folder `stories`, and then read `board`, which draws them. No rule
imports this package.
"""
