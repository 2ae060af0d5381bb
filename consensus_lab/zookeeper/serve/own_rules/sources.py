"""The code of a user's server classes, in a form that one process can hand to another.

`zk ensemble` reads a learner's lessons once, and writes their code into a file for its servers. So a server that is
restarted runs the same rules as the others, even if the learner has edited a lesson in the meantime.
"""

import json
import os
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory

from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.user_code.time_limit import time_limit
from consensus_lab.user_code.user_files import read_text
from consensus_lab.user_code.user_modules import MODULES, load_class
from consensus_lab.zookeeper.own_parts import REPLACEABLE
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.ensemble.user_rules import is_of_the_library, own_attributes

LOAD_WITHIN = 20.0  # seconds of CPU time for the code outside of the rules, including its imports


@dataclass(frozen=True)
class ClassSource:
    """One class of a user's."""

    reference: str  # FILE.py:CLASS
    rules: Sequence[str]  # the methods whose calls a server counts, and whose failures it reports by name
    text: str = ""  # for the class of an exercise: the code that runs in place of the file's
    left_out: Sequence[str] = ()  # the methods of that code that must not run, such as one that is still blank
    helpers: dict[str, str] = field(default_factory=dict)  # from a browser: the files that it may import, by name

    @classmethod
    def of_class(cls, reference: str, kind: type, known_rules: Iterable[str]) -> ClassSource:
        """Describe a class that runs from its file as it is. Its rules are those of `known_rules` that it overrides."""
        place, _, name = reference.rpartition(":")
        if place.endswith(".py"):
            place = os.path.abspath(place)
        own_names = _own_members(kind)
        rules = [rule for rule in known_rules if rule in own_names and hasattr(_library_base(kind), rule)]
        return cls(f"{place}:{name}", rules)

    @property
    def file(self) -> str:
        return self.reference.rpartition(":")[0]

    @property
    def class_name(self) -> str:
        return self.reference.rpartition(":")[2]

    def load(self) -> type:
        """Run the code, and return the class. Raises BadInput."""
        if not self.text:
            return load_class(self.reference)
        file = Path(self.file)
        if self.helpers:
            with TemporaryDirectory(prefix="consensus-lab-") as folder:
                for name, text in self.helpers.items():
                    Path(folder, name).write_bytes(text.encode(errors="replace"))
                module = MODULES.run_text(self.text, file, Path(folder))
        else:
            module = MODULES.run_text(self.text, file, file.parent)
        kind = getattr(module, self.class_name, None)
        if not isinstance(kind, type):
            raise BadInput(f"{file} has no class {self.class_name}")
        for name in self.left_out:
            if name in vars(kind):
                delattr(kind, name)  # The module is new, so nobody else has this class.
        return kind


def read_sources(file: Path) -> list[ClassSource]:
    """Read the file that `LocalEnsemble.use_rules` has written."""
    return [ClassSource(**fields) for fields in json.loads(read_text(file))]


def is_server_class(kind: type) -> bool:
    return issubclass(kind, (Elector, *REPLACEABLE))


def is_peer(kind: type, *, simulated: bool = False) -> bool:
    """Whether a class has rules for the messages between servers. A `simulated` peer serves no clients."""
    return issubclass(kind, Elector) and not (simulated and issubclass(kind, QuorumPeer))


def load_classes(sources: Sequence[ClassSource]) -> list[type]:
    """Return the class of each source. Raises BadInput unless a server has a place for each."""
    with time_limit(LOAD_WITHIN):
        classes = [source.load() for source in sources]
    for kind in classes:
        if not is_server_class(kind):
            parts = ", ".join(part.__name__ for part in REPLACEABLE)
            raise BadInput(f"{kind.__name__} is not a server of the protocols election or zab, nor one of {parts}")
    return classes


def _library_base(kind: type) -> type:
    return next((base for base in kind.__mro__ if is_of_the_library(base)), object)


def _own_members(kind: type) -> dict[str, object]:
    """What the user has defined in a class and in its bases."""
    members: dict[str, object] = {}
    for base in reversed(kind.__mro__):
        if not is_of_the_library(base):
            members |= own_attributes(base)
    return members
