"""See `aimed`."""
