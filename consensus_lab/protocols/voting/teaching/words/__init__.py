"""The words with which screens describe a vote."""
