"""The course material on Multi-Paxos: board, stories, problems, widgets and exercises.

Begin with the folder `stories`, and then read `board`, which draws them. No rule
imports this package.
"""
