"""The course material for transactions, such as the board and the stories.

Begin with the folder `stories`, and then read `board`, which draws them. No rule
imports this package.
"""
