"""The words with which screens describe Paxos.

Begin with `messages`, and then read `captions`.
"""
