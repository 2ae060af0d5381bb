"""The data folder of a server: its transaction log, its snapshots, and how it starts from them.

Begin with `recovery`, which reads a snapshot and replays the log over it.
"""
