"""The words with which screens describe Multi-Paxos.

Begin with `messages`, and then read `captions`.
"""
