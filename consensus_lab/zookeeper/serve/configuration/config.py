"""Reads zoo.cfg and $JVMFLAGS into `Settings`, as Apache does. Error messages name the line of an invalid value.

Apache turns any key that it does not know into a system property ``zookeeper.KEY`` (QuorumPeerConfig.parseProperties),
so a misspelled key goes unnoticed. This server does the same, but `Config.strangers` lists those keys for the log.
"""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from difflib import get_close_matches
from pathlib import Path
from typing import TYPE_CHECKING, Any

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.serve.configuration.properties import (
    NOT_UTF8_HINT,
    QUOTATION_MARKS,
    Property,
    as_typed,
    flags,
    read_properties,
    wide_sign_hint,
)
from consensus_lab.zookeeper.serve.configuration.settings import (
    DEFAULT,
    DEFAULTS,
    KINDS,
    QUORUM_KEYS,
    READ_FROM_ZOO_CFG,
    Settings,
    parse_value,
    settings_of,
)

if TYPE_CHECKING:
    from consensus_lab.zookeeper.quorum.membership import Member
    from consensus_lab.zookeeper.serve.ensemble.config import EnsembleConfig

WITHOUT_EFFECT = frozenset({
    "syncEnabled", "oraclePath", "quorum.auth.kerberos.servicePrincipal", "quorum.cnxn.threads.size",
    "multiAddress.reachabilityCheckTimeoutMs", "multiAddress.reachabilityCheckEnabled",
    "zookeeper.request_throttle_stall_time", "zookeeper.jute.maxbuffer.extrasize",
})  # fmt: skip
"""Keys that Apache's server knows, but whose values change nothing here. The log names them."""

OLDER_NAMES = {"fsync.warningthresholdms": "zookeeper.fsync.warningthresholdms"}
"""Maps the older name of a system property to its current one. The older name counts only if the current is not set."""

FREE_KEYS = re.compile(r"(server|group|weight|metricsProvider|authProvider|superUser)\.|superUser$|ensembleAuthName$")
"""Matches keys such as server.1 or authProvider.2, which other modules check. They are never reported as unknown."""

SHELL_SYNTAX = re.compile(rf"^[~～＝：]|[{QUOTATION_MARKS}]|\s[#＃]")
"""Finds what a shell would interpret in a path: a leading tilde, a quotation mark, or a comment. It also finds
a full-width sign that was meant to separate the path from its key."""


@dataclass(frozen=True)
class Config:
    """A server's settings, together with what is known about their origin."""

    settings: Settings
    properties: Mapping[str, str]
    """All system properties, as Apache would set them."""
    strangers: tuple[str, ...] = ()
    """The keys that are unknown or have no effect here, each with its place: "tickTme (zoo.cfg, line 3; ...)"."""
    path: Path | None = None
    initial: str = ""
    """The lines of zoo.cfg with their passwords hidden, for the admin command `initial_configuration`."""
    places: Mapping[str, str] = field(default_factory=dict)
    """The file and line, or the flag, that set each key. A key is spelled as in `KINDS`, or as a system property."""
    ensemble: EnsembleConfig | None = None  # None for a standalone server
    remarks: tuple[str, ...] = ()
    """Messages for the log, about values that do not mean what they seem to mean."""
    own_line: Member | None = None
    """This server's line server.N. A standalone server may have one, too."""

    def place(self, key: str) -> str:
        """Return the prefix for a message about this key, such as "zoo.cfg, line 3: ", or "" if it was not set."""
        return f"{self.places[key]}: " if key in self.places else ""


def read_config(path: Path, jvmflags: str = "") -> Config:
    """Read the configuration in this file. An invalid value raises BadInput, with its line and the allowed values."""
    # These imports are delayed, because a single server for tests never calls this function, and starts sooner without
    # them.

    from consensus_lab.zookeeper.serve.ensemble.config import (
        own_line,
        read_ensemble,
        with_dynamic,
        with_own_client_address,
    )
    from consensus_lab.zookeeper.serve.ensemble.config_files import read_proposed

    file_properties = read_properties(path)
    config = build_config(file_properties, flags(jvmflags))
    data_dir: Path | None = config.settings.data_dir  # The setting has no default, so it is None if nobody set it.
    if data_dir is None:
        message = f"{path}: dataDir is not set; it names a folder, as in dataDir=/var/lib/zookeeper"
        if config.strangers:  # these are the unknown keys, and one of them may be a misspelled dataDir
            message += f"; keys without effect: {', '.join(config.strangers)}"
        raise BadInput(message)

    all_properties = with_dynamic(file_properties)  # adds the server.N lines of dynamicConfigFile, if that is set
    settings = _without_zero_ports(config.settings)
    ensemble = read_ensemble(all_properties, settings.data_dir, extended=settings.extended_types)
    if ensemble is not None and settings.reconfig_enabled:
        ensemble = replace(ensemble, proposed=read_proposed(path))  # a reconfiguration may have been in progress
    settings = with_own_client_address(settings, all_properties, ensemble)

    for port_key, address, port in settings.client_ports:
        if address is not None and port is None:
            address_key = f"{port_key}Address"
            raise BadInput(f"{config.place(address_key)}{address_key} is set but {port_key} is not")
    if ensemble is None and settings.client_port is None and settings.secure_client_port is None:
        raise BadInput(f"{path}: neither clientPort nor secureClientPort is set, so no client could connect")
    check_timeouts(config)

    remarks = (*config.remarks, *_remarks_on_paths(config))
    if ensemble is not None:
        remarks = (*remarks, *ensemble.remarks)
    shown_lines = "".join(f"{item.key}={shown_value(item.key, item.value)}\n" for item in file_properties)
    _, me = own_line(all_properties, ensemble) or (None, None)
    config = replace(config, settings=settings, ensemble=ensemble, own_line=me)
    return replace(config, remarks=remarks, path=path, initial=shown_lines)


def _without_zero_ports(settings: Settings) -> Settings:
    """Turn a client port of 0 into "no port", as Apache does.

    Apache refuses port 0 together with an address. Here that combination means any free port at that address.
    """
    if not settings.client_port and settings.client_port_address is None:
        settings = replace(settings, client_port=None)
    if not settings.secure_client_port and settings.secure_client_port_address is None:
        settings = replace(settings, secure_client_port=None)
    return settings


def embedded_config(environment: Mapping[str, str]) -> Config:
    """Return the configuration of a server without zoo.cfg: port 2181 on loopback, data in the user's state folder."""
    state_home = environment.get("XDG_STATE_HOME")
    if not state_home:
        home = environment.get("HOME") or "~"
        state_home = os.path.join(home, ".local", "state")
    data_dir = Path(state_home).expanduser() / "consensus-lab" / "zookeeper"

    config = build_config([], flags(environment.get("JVMFLAGS", "")))
    # The admin server is on by default, but this server opens an HTTP port only if a flag asks for it.
    admin = config.settings.admin and "zookeeper.admin.enableServer" in config.properties
    settings = replace(config.settings, data_dir=data_dir, client_port=2181, admin=admin)
    return replace(config, settings=settings)


def build_config(file_properties: Iterable[Property], flag_properties: Iterable[Property]) -> Config:
    """Combine the lines of zoo.cfg and the -D flags. If both set a system property, the file wins, as with Apache."""
    builder = _ConfigBuilder()
    # Flags with an older name come first (False sorts before True), so that one with the current name overrides them.
    for flag in sorted(flag_properties, key=lambda flag: flag.key not in OLDER_NAMES):
        builder.add_flag(flag)
    # If the file repeats a key, only its last value counts, as in Java.
    last_line_by_key = {line.key: line for line in file_properties}
    for line in last_line_by_key.values():
        builder.add_line(line)
    return builder.build()


class _ConfigBuilder:
    """Collects the parts of a `Config`, one property at a time. A later property overrides an earlier one."""

    def __init__(self) -> None:
        self._field_values: dict[str, Any] = {}  # by the name of a field of the settings
        self._system_properties: dict[str, str] = {}
        self._places: dict[str, str] = {}  # where each key was set, such as "zoo.cfg, line 3"
        self._ignored_keys: list[str] = []
        self._remarks: list[str] = []

    def add_flag(self, flag: Property) -> None:
        """Add a -Dkey=value flag. Every flag becomes a system property."""
        key = OLDER_NAMES.get(flag.key, flag.key)
        self._system_properties[flag.key] = flag.value
        self._places[key] = flag.where
        if key in KINDS:  # it is one of this server's settings
            self._set_field(flag, key)

        # A flag without the prefix may be meant for the JVM itself, so it is not reported.
        has_prefix = key.startswith("zookeeper.")
        # FREE_KEYS matches keys such as server.1, which other modules check.
        is_known = key in KINDS or FREE_KEYS.match(key.removeprefix("zookeeper.")) is not None
        if key in WITHOUT_EFFECT or (has_prefix and not is_known):
            self._ignored_keys.append(f"{flag.key} ({flag.where})")

    def add_line(self, line: Property) -> None:
        """Add a line of zoo.cfg. Parse its value if the key is a known setting, or else note the key as ignored."""
        key = canonical_key(line.key)
        self._places[key] = line.where
        if key in KINDS:
            self._set_field(line, key)
        elif line.key in QUORUM_KEYS:
            parse_value(line, QUORUM_KEYS[line.key])  # only to check the value; `serve.ensemble.config` uses it
        elif not FREE_KEYS.match(line.key):
            self._ignored_keys.append(_describe_unknown(line))

        if key in WITHOUT_EFFECT or line.key in WITHOUT_EFFECT:
            self._ignored_keys.append(f"{line.key} ({line.where})")
        if key.startswith("zookeeper."):
            self._system_properties[key] = line.value

    def _set_field(self, item: Property, key: str) -> None:
        """Parse the value of a known key, and store it for the key's field.

        Apache's server refuses an invalid value only for the keys that it reads from zoo.cfg itself. For a system
        property it uses the default instead, or false for a boolean. This server does the same, and adds a remark.
        """
        field_name, kind = KINDS[key]
        try:
            self._field_values[field_name] = parse_value(item, kind)
        except BadInput as error:
            if key in READ_FROM_ZOO_CFG or kind.fallback is None:  # nothing may replace the invalid value
                raise
            # A kind of value names its replacement. The marker DEFAULT stands for the default of the setting.
            fallback = DEFAULTS[field_name] if kind.fallback is DEFAULT else kind.fallback
            self._field_values[field_name] = fallback
            self._remarks.append(f"{error}; the server uses {_describe_fallback(fallback)}")

    def build(self) -> Config:
        return Config(
            settings=settings_of(self._field_values),
            properties=self._system_properties,
            strangers=tuple(self._ignored_keys),
            places=self._places,
            remarks=tuple(self._remarks),
        )


def _describe_unknown(line: Property) -> str:
    """Describe a line with an unknown key, such as "tickTme (zoo.cfg, line 3; did you mean tickTime?)"."""
    # Java doesn't split a line at a full-width sign, so the key then includes the value, which may be a password.
    if line.is_garbled and not line.key.isascii():
        before_any_sign = re.split(r"[^\0-\x7f]", line.key)[0]
        return f"{before_any_sign} ({line.where}{NOT_UTF8_HINT})"
    typed = as_typed(line.key)
    key = re.split("[＝：]", typed)[0]
    hint = wide_sign_hint(typed) or spelling_hint(key)
    return f"{key} ({line.where}{hint})"


def _describe_fallback(value: object) -> str:
    """Spell the value that replaces an invalid one, for the log."""
    if isinstance(value, bool):
        return "true" if value else "false"
    return str(value) if value else "not set"


def spelling_hint(key: str) -> str:
    """Return the end of a message about an unknown key, such as "; did you mean tickTime?", or "" without a hint."""
    if key in KINDS:  # the user has written a system property's full name, such as zookeeper.snapCount
        return "; in zoo.cfg it is written without the prefix zookeeper."
    valid_keys = [known_key.removeprefix("zookeeper.") for known_key in KINDS]
    valid_keys.extend(QUORUM_KEYS)
    matches = get_close_matches(key, valid_keys, n=1, cutoff=0.8)
    return f"; did you mean {matches[0]}?" if matches else ""


def canonical_key(key: str) -> str:
    """Return the name under which the table of settings, `KINDS`, lists a key of zoo.cfg.

    "tickTime" stays as it is. "snapCount" becomes "zookeeper.snapCount", the system property that Apache makes of it.
    """
    if key in KINDS and not key.startswith("zookeeper."):
        return key
    return f"zookeeper.{key}"


def shown_value(key: str, value: str) -> str:
    """Return the value as it may be shown to anybody: a password or its hash is replaced by three stars."""
    return "***" if re.search("password|superDigest", key, re.IGNORECASE) else value


def _remarks_on_paths(config: Config) -> Iterator[str]:
    """Yield a remark on each data folder that a shell would expand. Like Apache, this server takes paths literally."""
    folders = {"dataDir": config.settings.data_dir, "dataLogDir": config.settings.data_log_dir}
    for key, path in folders.items():
        if path is not None and SHELL_SYNTAX.search(as_typed(str(path))):
            yield f"{config.place(key)}{key} is used exactly as written; the folder is {path.absolute()}"


def check_timeouts(config: Config) -> None:
    """Raise BadInput if the minimum session timeout is larger than the maximum."""
    minimum, maximum = config.settings.timeouts
    if minimum > maximum:
        place = config.place("minSessionTimeout") or config.place("maxSessionTimeout")
        raise BadInput(
            f"{place}minSessionTimeout ({minimum} ms) must not be larger than maxSessionTimeout ({maximum} ms)"
        )
