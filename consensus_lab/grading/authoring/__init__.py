"""For the author of a lesson: wrong answers to try its tests with, and kits for autograders."""
