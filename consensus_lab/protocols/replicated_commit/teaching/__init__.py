"""What teaches two-phase commit on replicated groups.

Begin with the folder `stories`, and then read `board`, which draws them.
"""
