"""The words for the messages and steps of three-phase commit."""
