"""The files that store the members of a reconfigurable ensemble, so that a server knows them after a restart.

    zoo.cfg                  the server's own settings, and the name of the active configuration's file
    zoo.cfg.dynamic.HEX      the configuration with this version
    zoo.cfg.dynamic.next     a later configuration that was proposed, and may have become active
    zoo.cfg.bak              zoo.cfg before the first change

Apache's servers read and write the same files. (QuorumPeerConfig.java, writeDynamicConfig and editStaticConfig.)
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from io import StringIO
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.user_files import read_small_file
from consensus_lab.zookeeper.quorum.membership import Membership, read_membership
from consensus_lab.zookeeper.serve.configuration.properties import (
    BLANKS,
    decoded,
    ends_in_continuation,
    escaped,
    read_properties,
)
from consensus_lab.zookeeper.serve.ensemble.config import users_wildcard, with_dynamic
from consensus_lab.zookeeper.serve.errors import DiskError
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.storage.snapshot_file import finish

ABOUT_SERVERS = re.compile(r"\s*(server\.|group|weight|dynamicConfigFile|peerType)")
"""The lines of zoo.cfg that a reference to a dynamic file replaces."""
VERSIONED = re.compile(r"^\s*dynamicConfigFile\s*[=:\s].*\.dynamic\.[0-9a-f]+\s*$", re.MULTILINE)
"""A line that names a dynamic file with a version, such as zoo.cfg.dynamic.100000000."""
ABOUT_CLIENTS = re.compile(r"\s*clientPort(Address)?\s*[=:\s]")
"""The lines clientPort and clientPortAddress."""


class ConfigFiles:
    """Writes the configuration files. If that fails, it logs an error and the server continues, as Apache's does."""

    def __init__(self, path: Path, sid: int) -> None:
        self._path = path.absolute()
        self._sid = sid

    def propose(self, membership: Membership) -> None:
        """Write a proposed configuration, which may become active."""
        file = proposed_file_of(self._path)
        lines = sorted(str(membership).splitlines())  # Apache's server sorts them, too
        try:
            write_whole(file, "\n".join(lines))
        except (OSError, DiskError) as error:
            LOG.error("%s: a proposed configuration cannot be written: %s", file, error)

    def activate(self, membership: Membership) -> None:
        """Write the active configuration, so that the server uses it after a restart.

        A server refuses to start with a configuration that doesn't include it, as Apache's does. That is right for a
        server that was removed. But a server that is still waiting to be added must be able to restart. So its original
        files stay as they are, and the active configuration is stored as if it were only proposed.
        """
        if self._sid not in membership.members:
            LOG.info("ensemble: configuration %x is active, and does not include this server", membership.version)
            if not self._has_belonged():
                self.propose(membership)
                return

        dynamic_file = self._path.with_name(f"{self._path.name}.dynamic.{membership.version:x}")
        try:
            # The version is in the file's name, so it needs no line.
            lines = sorted(line for line in str(membership).splitlines() if not line.startswith("version"))
            write_whole(dynamic_file, "\n".join(lines))
            self._point_zoo_cfg_to(dynamic_file, membership)
            # Keep the proposed configuration only if it is a later one, which may still become active.
            proposed = read_proposed(self._path)
            if proposed is None or proposed.version <= membership.version:
                proposed_file_of(self._path).unlink(missing_ok=True)
        except (OSError, DiskError, BadInput) as error:
            LOG.error("%s: the active configuration cannot be written: %s", dynamic_file, error)

        roles = []
        for sid, member in sorted(membership.members.items()):
            role = "observes" if member.observer else "votes"
            roles.append(f"server {sid} {role}")
        LOG.info("ensemble: configuration %x is active: %s", membership.version, ", ".join(roles))

    def _point_zoo_cfg_to(self, dynamic_file: Path, membership: Membership) -> None:
        """Rewrite zoo.cfg so that it refers to this dynamic file. Make a backup if this is the first change.

        A dynamic file has the server.N lines of one version of the configuration.
        """
        old_bytes = read_small_file(self._path)
        old_text = decoded(old_bytes, self._path)
        if "dynamicConfigFile" not in old_text:
            backup = self._path.with_name(f"{self._path.name}.bak")
            write_whole(backup, old_bytes.decode("latin-1"))  # Latin-1 preserves every byte
        # If this server's line has its address for clients, remove clientPort from zoo.cfg, or the two could disagree.
        me = membership.members.get(self._sid)
        client = me.client if me is not None else None
        new_text = with_dynamic_file(old_text, dynamic_file, without_clients=client is not None)
        wildcard = self._users_wildcard()
        if client is not None and wildcard is not None:
            # A wildcard doesn't count in the dynamic file, so the user's stays here. Apache needs the port with it.
            new_text += f"clientPort={client[1]}\nclientPortAddress={wildcard}\n"
        write_whole(self._path, new_text)

    def _users_wildcard(self) -> str | None:
        """Return the wildcard for clients that the user has written into the present files, if any."""
        values = {item.key: item for item in read_properties(self._path)}
        with suppress(BadInput):  # the dynamic file is gone, and is about to be replaced anyway
            values = with_dynamic(values.values())
        return users_wildcard(values, self._sid)

    def _has_belonged(self) -> bool:
        """Return whether this server was a member of an earlier active configuration.

        If so, its zoo.cfg refers to a file with a version in its name, such as zoo.cfg.dynamic.100000000.
        """
        try:
            text = decoded(read_small_file(self._path), self._path)
        except OSError, BadInput:
            return False
        return VERSIONED.search(text) is not None


def proposed_file_of(path: Path) -> Path:
    """Return the path of the proposed configuration for this zoo.cfg."""
    return path.with_name(f"{path.name}.dynamic.next")


def read_proposed(path: Path) -> Membership | None:
    """Return the configuration that was proposed before the server stopped, if there is one. Raises BadInput."""
    file = proposed_file_of(path)
    if not file.exists():
        return None
    try:
        return read_membership((item.key, item.value) for item in read_properties(file))
    except BadInput as error:
        raise BadInput(f"{file}: {error}") from error


def with_dynamic_file(text: str, dynamic: Path, *, without_clients: bool) -> str:
    """Return the text of a zoo.cfg in which a reference to the file `dynamic` replaces the lines about servers.

    With `without_clients`, clientPort and clientPortAddress are removed as well.
    """
    new_lines = []
    for line in logical_lines(text):
        if ABOUT_SERVERS.match(line):
            continue
        if without_clients and ABOUT_CLIENTS.match(line):
            continue
        new_lines.append(line if line.endswith("\n") else f"{line}\n")
    new_lines.append(f"dynamicConfigFile={escaped(str(dynamic))}\n")
    return "".join(new_lines)


def logical_lines(text: str) -> Iterator[str]:
    """Yield the lines of a properties file, each joined with its continuation lines."""
    logical_line = ""
    # `str.splitlines` would also split at the byte 0x85, which is part of many letters in UTF-8.
    for line in StringIO(text, newline=""):
        logical_line += line
        is_comment = logical_line.lstrip(BLANKS).startswith(("#", "!"))  # a comment is never continued
        if is_comment or not ends_in_continuation(line.rstrip("\r\n")):
            yield logical_line
            logical_line = ""
    if logical_line:
        yield logical_line


def write_whole(path: Path, text: str) -> None:
    """Replace a file atomically: after a crash it has either the old or the new content. Raises OSError."""
    temporary = path.with_name(f"{path.name}.tmp")
    temporary.write_bytes(text.encode("latin-1", "replace"))
    finish(temporary, path)  # syncs the file to disk, and then renames it
