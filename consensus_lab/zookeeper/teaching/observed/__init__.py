"""Looks up in a simulated world what the boards and their words need: clients, calls, locks and rounds.

Begin with `reading`, which finds the server and its clients.
"""
