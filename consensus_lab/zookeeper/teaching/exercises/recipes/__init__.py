"""Judges a student's recipe by playing games against it. The test of a lesson calls `adversary.withstands`.

A *case* says which clients call the recipe with which values, and what another client writes meanwhile. Each such call
or write is an *act*. A *game* is one test run of a case: the adversary decides when each act begins, whose request
arrives next, and what is lost. Each of these decisions is a *move*. After every move, the exercise's *requirement*
checks the tree and the calls.

- `run` holds the server and the clients, `game` makes the moves, and `promise` has the base class of requirements.
- `disturbances`, `edge_cases` and `random_games` choose the games, and `adversary` plays them in order.
- `shrinking` makes a failing game small, `replay` repeats it in the simulator, and `report` explains it.
- `own_lines` finds the lines of the student's code that the picture of a failure shows.
- The other modules hold the requirements of the course's exercises.
"""
