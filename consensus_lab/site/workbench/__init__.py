"""What the build makes for "Do it here", the view of a lesson's page in which the exercises are written and graded.

Begin with `data` for a lesson's page, and with `step_html` for a step.
"""
