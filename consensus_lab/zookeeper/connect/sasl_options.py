"""Reads kazoo's `sasl_options`. Of the mechanisms of SASL, only DIGEST-MD5 needs nothing but a user and a password."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from secrets import token_hex

from consensus_lab.kernel.bad_input import BadInput, cited
from consensus_lab.zookeeper.wire.digest_md5 import REALM, DigestMd5Client

MECHANISM = "DIGEST-MD5"
NEEDED = ("username", "password")
SERVICE = "zookeeper"
"""The default of the option `service`."""


def login(options: Mapping[str, str]) -> Callable[[], DigestMd5Client]:
    """Return a function that begins a SASL exchange with a server. Raises BadInput."""
    mechanism = options.get("mechanism", MECHANISM)
    if mechanism != MECHANISM:
        raise BadInput(f"sasl_options: the mechanism {cited(mechanism)} is not supported, only {MECHANISM}")
    missing = [name for name in NEEDED if name not in options]
    unknown = options.keys() - {"mechanism", "service", *NEEDED}
    if missing or unknown:
        wrong = f"{missing[0]} is missing" if missing else f"there is no option {cited(min(unknown))}"
        raise BadInput(f"sasl_options: {wrong}; write {{'username': 'alice', 'password': 'secret'}}")
    return partial(_begin, options["username"], options["password"], options.get("service", SERVICE))


def _begin(user: str, password: str, service: str) -> DigestMd5Client:
    return DigestMd5Client(user, password, service, REALM, token_hex(30))
