"""What teaches ZAB: its board, its stories, and the rest of its course material. No
rule imports it.

Begin with the folder `stories`, and then read `board`, which draws them.
"""
