"""The words in which the course speaks of any replicated log."""
