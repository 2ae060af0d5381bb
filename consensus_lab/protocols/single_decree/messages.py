"""The interface of single-decree consensus.

A server is made as ``Server(me, servers)``. It announces its decision with
``ctx.decide(value)``, where the value is the text of some `Propose`.
"""

from consensus_lab.kernel import message


@message
class Propose:
    """Client to any server, at any time: choose this value, unless another one wins.

    The client repeats its proposal until a server that is running has decided.
    """

    value: str
