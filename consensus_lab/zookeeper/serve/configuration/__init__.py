"""Reads zoo.cfg and the JVM's flags into the settings of a server.

Begin with `settings`, which lists them, and then read `config`.
"""
