"""The words for the messages and steps of two-phase commit."""
