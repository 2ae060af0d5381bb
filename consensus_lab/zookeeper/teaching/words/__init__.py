"""The words of ZooKeeper's stories: what its messages say, and the captions of its rounds."""
