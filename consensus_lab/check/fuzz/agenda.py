"""See `simulation`."""
