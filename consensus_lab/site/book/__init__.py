"""`make book`: the chapters of a built site as one PDF for each language."""
