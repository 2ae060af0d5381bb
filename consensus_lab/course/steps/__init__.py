"""Steps: see a run fail, be the node, write the rule, and see the same run on that rule.

A step is data that the terminal, the site and the book all read. README.md in this folder explains how to write one.
"""
