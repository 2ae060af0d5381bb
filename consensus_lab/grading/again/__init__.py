"""Plays the case that an exercise has failed once more, without the search that found it: ``grade --again``."""
