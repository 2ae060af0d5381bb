"""The words with which screens describe Paxos."""
