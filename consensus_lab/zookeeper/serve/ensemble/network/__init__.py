"""What the election port and the quorum port share: callers, names, and what the log says when something fails."""
