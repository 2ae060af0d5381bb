"""The values with which a protocol describes a run: the picture of a state, and the facts for its captions.

Begin with `picture` for a protocol's `teaching/board.py`, and with `facts` for its captions. A protocol states one fact
for each step, and equal facts about several nodes become one sentence:

    >>> from consensus_lab.presentation.facts import fact, told
    >>> votes = [fact("{who} {who:votes|vote} yes.", who=node) for node in ("p1", "p2", "p3")]
    >>> told(votes)
    'p1, p2 and p3 vote yes.'

These are plain values, and no run depends on them. `consensus_lab.board` draws them in a terminal and as SVG.
"""
