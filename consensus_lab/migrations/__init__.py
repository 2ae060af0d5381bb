"""Turns what earlier releases have stored into today's form. Only the readers of stored files may import this package.

Begin with README.md, which lists the kinds of stored data, and says what to do when you change something on which they
depend. For example, a story of release 0.1.0 gets today's imports when it is loaded:

    >>> from consensus_lab.migrations.moved_modules import with_present_imports
    >>> with_present_imports("from consensus_lab.lab.scenario import scenario")
    'from consensus_lab.scenarios.scenario import scenario'
"""
