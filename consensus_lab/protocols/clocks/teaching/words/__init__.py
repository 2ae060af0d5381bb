"""The words in which the course speaks of the replicas."""
