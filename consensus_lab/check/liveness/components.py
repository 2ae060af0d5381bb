"""Strongly connected components of a graph (Tarjan, Depth-first search and linear graph algorithms, 1972).

This implementation does not use recursion, so it works for graphs of millions of states.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterator, Sequence
from itertools import count


def tarjan(successors: Sequence[Sequence[int]]) -> Iterator[list[int]]:
    """The strongly connected components. Successors outside the graph are ignored."""
    size = len(successors)
    order = array("q", [0]) * size  # when each state was first met, from 1
    low = array("q", [0]) * size
    on_stack = bytearray(size)
    stack: list[int] = []
    met = count(1)

    def enter(number: int) -> tuple[int, Iterator[int]]:
        order[number] = low[number] = next(met)
        on_stack[number] = True
        stack.append(number)
        return number, iter(successors[number])

    for root in range(size):
        work = [] if order[root] else [enter(root)]
        while work:
            number, children = work[-1]
            for child in children:
                if not 0 <= child < size:
                    continue
                if not order[child]:
                    work.append(enter(child))
                    break
                if on_stack[child]:  # it closes a cycle
                    low[number] = min(low[number], order[child])
            else:
                work.pop()
                if work:
                    low[work[-1][0]] = min(low[work[-1][0]], low[number])
                if low[number] == order[number]:
                    yield _leave(number, on_stack, stack)


def _leave(number: int, on_stack: bytearray, stack: list[int]) -> list[int]:
    """The component whose first state this is."""
    component: list[int] = []
    while not component or component[-1] != number:
        component.append(stack.pop())
        on_stack[component[-1]] = False
    return component
