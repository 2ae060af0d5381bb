"""Messages with sentences for the screen and for counterexamples."""

from __future__ import annotations

from dataclasses import MISSING, fields

from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.states import EventType

CHANGES = {
    EventType.CREATED: "{path} was created",
    EventType.DELETED: "{path} was deleted",
    EventType.CHANGED: "{path} has new data",
    EventType.CHILD: "{path} has other children",
}


class Described:
    """A message with two sentences: `deed` for its sender, and `arrival` for its receiver."""

    __slots__ = ()

    def deed(self, to: str) -> str:
        """The sentence without its subject, such as ``asks for the children of /lock``. Each message defines this."""
        raise NotImplementedError

    def arrival(self, sender: str, to: str) -> str:
        """A whole sentence, such as ``c1 asks for the children of /lock``."""
        return tr("{sender} {deed}", sender=sender, deed=self.deed(to))


class Compact(Described):
    """Written without fields that have their default value, and without the names of required fields."""

    __slots__ = ()

    def written(self) -> str:
        """``GetData('/a', watch=True)``, for the kernel's notation."""
        parts: list[str] = []
        for field in fields(self):  # type: ignore[arg-type]
            content = getattr(self, field.name)
            if field.default is MISSING or (field.name == "value" and content is not None):
                parts.append(render(content))
            elif content != field.default:
                parts.append(f"{field.name}={render(content)}")
        return f"{type(self).__name__}({', '.join(parts)})"
