"""The turns of ZooKeeper's steps, and the classes of those moves that no story runs."""
