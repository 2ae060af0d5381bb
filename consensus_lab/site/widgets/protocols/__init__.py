"""The widgets of the chapters on the protocols. Those beside this folder belong to the chapters on ZooKeeper."""
