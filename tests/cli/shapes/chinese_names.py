"""The protocol, its nodes, messages, fields and rules have names that are not ASCII."""

# ruff: noqa: N801, N802 - Chinese has no capital letters
from dataclasses import dataclass

from consensus_lab.kernel import Address, Cast, Context, Process, invariant, message, upon


@message
class 提议:
    值: str


@dataclass
class 节点(Process):
    同伴: Address

    @upon(提议)
    def 接受(self, proposal: 提议, ctx: Context) -> None:
        ctx.force(proposal)
        ctx.decide(proposal.值)
        if ctx.sender != self.同伴:
            ctx.send(self.同伴, proposal)

    def restore(self, record: 提议) -> None:
        """Nothing depends on the record."""


class Wrong(节点):
    def 接受(self, proposal: 提议, ctx: Context) -> None:
        super().接受(提议(proposal.值 + "?"), ctx)


@invariant("CLAIM", "所有节点的决定相同")
def same(view):
    return "决定不同" if len({decision.value for decision in view.decisions}) > 1 else None


def cast(node: type[节点] | None = None) -> Cast:
    kind = node or 节点
    return Cast("共识", {"甲": kind("émile"), "émile": kind("甲")}, requests=(("甲", 提议("茶")),), invariants=(same,))
