"""The grader behind a lesson's page. player/grader.js asks, and `calls` answers.

Marks come from `grading.grade`, as on the command line. `verdicts` gives it a way to start pytest without processes,
`verdicts` turns its report into what the page shows, and `folders` writes and reads a student's files.
"""
