"""The bytes that ZooKeeper sends and stores.

This package has the encoding (jute), its records, the frames around them, and the codes
of operations and errors.

Begin with `jute`, and then read `records`.
"""
