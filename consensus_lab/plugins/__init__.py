"""Where protocols plug in. The engines import no protocol, and learn about each one from its file `protocol.toml`.

Begin with `descriptor`, which defines that file. `catalogue` finds protocols and stories by name, including those of
other installed packages, and `chapters` groups the stories for a teacher. A name and some text are enough to make a
cast:

    >>> from consensus_lab.plugins.catalogue import make_cast
    >>> from consensus_lab.plugins.descriptor import descriptor
    >>> descriptor("two-phase-commit").title
    'Two-phase commit'
    >>> make_cast("two-phase-commit", [("participants", "2")]).addresses
    ('coordinator', 'p1', 'p2')
"""
