"""All branches as a tree. A click on one goes there."""

from collections.abc import Iterator

from rich.text import Text

from consensus_lab.language.sentences import tr
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.session import Branch, Session
from consensus_lab.tui.step_view.view_model import ViewModel
from consensus_lab.tui.step_view.widgets.pane import Line, Pane, fitting


class Branches(Pane):
    """The pane with the tree of branches, in which ▸ marks the current one."""

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        lines: list[Line] = []
        for label, branch in tree(model.session):
            text = fitting(label, width - 3)
            if branch is model.session.branch:
                lines.append((Text(f"▸ {text}", colours["strong"]), branch))
            else:
                lines.append((Text(f"  {text}", colours["text"]), branch))
        return lines


def tree(session: Session) -> Iterator[tuple[str, Branch]]:
    """Each branch with its line in the tree, which says where it begins, with which choice, and how long it is."""
    return _subtree(session, session.branches[0], prefix="", child_indent="")


def _subtree(session: Session, branch: Branch, prefix: str, child_indent: str) -> Iterator[tuple[str, Branch]]:
    """Yield the lines for a branch and its descendants.

    `prefix` is the tree drawing before the branch's own name, such as "├─ ". `child_indent` begins the lines below it.
    """
    # A branch has its first `shared` steps in common with its parent, so it begins with the step after them.
    name = tr("step {number}: {name}", number=branch.shared + 1, name=branch.name) if branch.parent else branch.name
    length = tr("({count} steps)", count=len(branch.steps))
    yield f"{prefix}{name}  {length}", branch
    children = [child for child in session.branches if child.parent is branch]
    for child in children:
        if child is children[-1]:
            yield from _subtree(session, child, child_indent + "╰─ ", child_indent + "   ")
        else:
            yield from _subtree(session, child, child_indent + "├─ ", child_indent + "│  ")
