"""The figure with a shell beside the live tree. In the browser, `tree_shell` answers what is typed into it."""

from consensus_lab.language.sentences import tr
from consensus_lab.site.sources import BuildFailed


def shell_figure(name: str = "tree") -> str:
    """The HTML of a step's shell, and of ``<!-- shell: tree -->``. Without JavaScript it points to the terminal."""
    if name != "tree":
        raise BuildFailed(f"the only shell is 'tree', not {name!r}")
    fallback_text = tr("With JavaScript you can type commands here. In a terminal, use {command}.", command="zk shell")
    return (
        '<figure class="shell" id="shell-tree">\n'
        f"<figcaption><strong>{tr('A shell beside the live tree')}{tr('.')}</strong></figcaption>\n"
        f"<tree-shell data-search-exclude><p>{fallback_text}</p></tree-shell>\n</figure>"
    )
