"""What teaches ZooKeeper: its simulation, its board, its stories, the recorders of real servers, and the exercises.

A server that records nothing imports none of it. Begin with `simulation`, on which the stories and the board build.
"""
