"""What the grader needs for the lessons and projects on ZooKeeper. A student may not import it.

Begin with `recipes` for the lessons on using ZooKeeper, and with `servers` for the tests on whole servers.
"""
