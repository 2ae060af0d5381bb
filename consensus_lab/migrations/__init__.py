"""Turns what earlier releases have stored into today's form. Only the readers of stored files may import this package.

README.md lists the kinds of stored data, and says what to do when you change something on which they depend.
"""
