"""What the build makes for "Do it here", the view of a lesson's page in which the exercises are written and graded."""
