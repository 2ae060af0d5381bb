"""Finds a client's settings where Apache's zkCli.sh finds them: in $JVMFLAGS, and in the file of -client-configuration.

These are its user and password, in a jaas file, and the stores for TLS:

    Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="alice" password="secret"; };

(Apache: ZKClientConfig.java, ZooKeeperSaslClient.java, ClientX509Util.java.)
"""

from __future__ import annotations

import ssl
from collections.abc import Mapping
from pathlib import Path

from consensus_lab.zookeeper.serve.configuration.properties import Property, flags, read_properties
from consensus_lab.zookeeper.serve.configuration.settings import login_file
from consensus_lab.zookeeper.serve.security.key_stores import Store
from consensus_lab.zookeeper.serve.security.sasl import read_login, read_sections

FLAGS = ("CLIENT_JVMFLAGS", "JVMFLAGS")
FILE, SECTION, ENABLED = "java.security.auth.login.config", "zookeeper.sasl.clientconfig", "zookeeper.sasl.client"
USUAL_SECTION = "Client"
SECURE, SSL = "zookeeper.client.secure", "zookeeper.ssl."


def client_settings(environment: Mapping[str, str], file: Path | None = None) -> dict[str, Property]:
    """Return the properties of a client by their names. Those of the file count more. Raises BadInput."""
    command_line = " ".join(environment.get(name, "") for name in FLAGS)
    return {found.key: found for found in [*flags(command_line), *(read_properties(file) if file else ())]}


def sasl_options(settings: Mapping[str, Property]) -> dict[str, str] | None:
    """Return the options for `connect`, or None if the client has no login. Raises BadInput and StoreError."""
    if FILE not in settings or _value(settings, ENABLED, "true").lower() != "true":
        return None
    path = login_file(settings[FILE].value)
    if SECTION not in settings and USUAL_SECTION not in read_sections(path):
        return None  # the file may be there for a server only
    username, password = read_login(path, _value(settings, SECTION, USUAL_SECTION))
    return {"mechanism": "DIGEST-MD5", "username": username, "password": password}


def tls_context(settings: Mapping[str, Property]) -> ssl.SSLContext | None:
    """Return the context for `connect`, or None if the client does not use TLS. Raises StoreError."""
    if _value(settings, SECURE, "false").lower() != "true":
        return None
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = _value(settings, f"{SSL}hostnameVerification", "true").lower() == "true"
    if key_store := _store(settings, "keyStore"):
        key_store.add_key_to(context)
    if trust_store := _store(settings, "trustStore"):
        trust_store.add_trust_to(context)
    else:
        context.load_default_certs()
    return context


def _store(settings: Mapping[str, Property], name: str) -> Store | None:
    location = settings.get(f"{SSL}{name}.location")
    if location is None:
        return None
    kind, password = _value(settings, f"{SSL}{name}.type", ""), _value(settings, f"{SSL}{name}.password", "")
    return Store(Path(location.value), kind or None, password, f"{location.where}: {location.value}")


def _value(settings: Mapping[str, Property], key: str, otherwise: str) -> str:
    return settings[key].value if key in settings else otherwise
