"""The turns, the stored runs of their moves, and the classes that make those moves."""
