"""The words of ZAB: what its messages say, and the captions of its board."""
