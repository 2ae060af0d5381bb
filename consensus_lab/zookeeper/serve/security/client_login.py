"""Finds a client's settings where Apache's zkCli.sh finds them: in $JVMFLAGS, and in the file of -client-configuration.

These are its user and password, in a jaas file, and the stores for TLS:

    Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="alice" password="secret"; };

(Apache: ZKClientConfig.java, ZooKeeperSaslClient.java, ClientX509Util.java.)
"""

import ssl
from collections.abc import Mapping
from pathlib import Path

from consensus_lab.zookeeper.serve.configuration.properties import Property, flags, read_properties
from consensus_lab.zookeeper.serve.configuration.settings import login_file
from consensus_lab.zookeeper.serve.security.key_stores import Store
from consensus_lab.zookeeper.serve.security.sasl import read_login, read_sections

FLAG_VARIABLES = ("CLIENT_JVMFLAGS", "JVMFLAGS")
JAAS_FILE_KEY = "java.security.auth.login.config"
JAAS_SECTION_KEY = "zookeeper.sasl.clientconfig"
DEFAULT_SECTION = "Client"


def client_settings(environment: Mapping[str, str], file: Path | None = None) -> dict[str, Property]:
    """Return a client's properties by their keys. The file overrides the flags. Raises BadInput."""
    command_line = " ".join(environment.get(name, "") for name in FLAG_VARIABLES)
    properties = flags(command_line)
    if file is not None:
        properties += read_properties(file)
    return {item.key: item for item in properties}


def sasl_options(settings: Mapping[str, Property]) -> dict[str, str] | None:
    """Return the options for `connect`, or None if the client has no login. Raises BadInput and StoreError."""
    if JAAS_FILE_KEY not in settings or not _is_true(settings, "zookeeper.sasl.client", default="true"):
        return None
    path = login_file(settings[JAAS_FILE_KEY].value)
    if JAAS_SECTION_KEY not in settings and DEFAULT_SECTION not in read_sections(path):
        return None  # the file may be there for a server only
    section = _value(settings, JAAS_SECTION_KEY, default=DEFAULT_SECTION)
    username, password = read_login(path, section)
    return {"mechanism": "DIGEST-MD5", "username": username, "password": password}


def tls_context(settings: Mapping[str, Property]) -> ssl.SSLContext | None:
    """Return the context for `connect`, or None if the client does not use TLS. Raises StoreError."""
    if not _is_true(settings, "zookeeper.client.secure", default="false"):
        return None
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = _is_true(settings, "zookeeper.ssl.hostnameVerification", default="true")
    if key_store := _store(settings, "zookeeper.ssl.keyStore"):
        key_store.add_key_to(context)
    if trust_store := _store(settings, "zookeeper.ssl.trustStore"):
        trust_store.add_trust_to(context)
    else:
        context.load_default_certs()
    return context


def _store(settings: Mapping[str, Property], prefix: str) -> Store | None:
    """Return the store that the keys with this prefix describe, or None if its location is not set."""
    location = settings.get(f"{prefix}.location")
    if location is None:
        return None
    return Store(
        path=Path(location.value),
        type=_value(settings, f"{prefix}.type", default="") or None,
        password=_value(settings, f"{prefix}.password", default=""),
        place=f"{location.where}: {location.value}",
    )


def _value(settings: Mapping[str, Property], key: str, default: str) -> str:
    return settings[key].value if key in settings else default


def _is_true(settings: Mapping[str, Property], key: str, default: str) -> bool:
    return _value(settings, key, default).lower() == "true"
