"""For the author of a lesson: wrong answers to try its tests with, and kits for autograders.

The tests that a student has written are graded by the same wrong answers (`own_tests`).

Begin with `lesson_check` for the checks of a lesson, and with `kits` for what a teacher hands out.
"""
