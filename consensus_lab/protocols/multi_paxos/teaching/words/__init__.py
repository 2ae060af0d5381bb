"""The words with which screens describe Multi-Paxos."""
