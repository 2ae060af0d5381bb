"""Reads zoo.cfg and the JVM's flags into the settings of a server."""
