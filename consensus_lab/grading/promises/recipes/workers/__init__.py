"""The project 24_workers in the simulator: a student's masters and workers against the adversary of recipes.

`promises` judges the calls of `choose` and `do`, and the three nodes that the handout fixes. `games` says who runs,
which tasks come and what the adversary tries in each stage, and tells a lost game in sentences.
"""
