"""The words for the messages and steps of replicated commit."""
