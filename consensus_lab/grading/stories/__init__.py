"""The stories and games that the lessons' tests play."""
