"""Looks inside real servers: `screen` and `sheets` follow a request, and `figure` steps through a chapter's figure."""
