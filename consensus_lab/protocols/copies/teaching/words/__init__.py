"""The words in which the course speaks of two copies."""
