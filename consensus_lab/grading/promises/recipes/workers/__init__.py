"""The project 24_workers in the simulator: a student's masters and workers against the adversary of recipes.

`host` gives a program its `choose` and `do`, and notes their calls. `promises` judges these notes and the three nodes
that the handout fixes. `cases` says who runs and which tasks come, and `games` what the adversary tries in each stage.
`retelling` tells a lost game in sentences.
"""
