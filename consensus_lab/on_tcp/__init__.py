"""Runs a cast as real processes: one for each node, over TCP on loopback."""
