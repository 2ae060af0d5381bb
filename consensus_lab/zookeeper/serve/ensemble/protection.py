"""How the servers of an ensemble authenticate each other: with certificates (TLS), passwords (SASL), both, or neither.

(Apache: QuorumPeerConfig.java.)
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from consensus_lab.kernel.bad_input import BadInput
from consensus_lab.zookeeper.serve.configuration.properties import Property

SASL = "quorum.auth.enableSasl"
OF_CALLERS, OF_ITSELF = "quorum.auth.serverRequireSasl", "quorum.auth.learnerRequireSasl"


@dataclass(frozen=True)
class Protection:
    """The security settings for connections between servers."""

    tls: bool = False  # connect with TLS, and refuse connections without it
    both: bool = False  # accept connections with and without TLS
    reload: bool = False  # use certificates that are replaced while the server runs
    sasl: bool = False
    demand_sasl: bool = False  # refuse callers that do not authenticate with a password
    prove_sasl: bool = False  # authenticate to other servers with a password
    server_section: str = "QuorumServer"  # section of the jaas file with the users that may connect
    learner_section: str = "QuorumLearner"  # ... and with the user of this server

    @property
    def accepts_tls(self) -> bool:
        return self.tls or self.both

    @property
    def sasl_round(self) -> str:
        """Which of the three rounds of a change to SASL these settings belong to, if `sasl` is on."""
        if self.demand_sasl:
            return "round 3 of 3: this server checks passwords, offers its own, and refuses members without one"
        if self.prove_sasl:
            return "round 2 of 3: this server checks passwords and offers its own, but lets members in without one"
        return "round 1 of 3: this server checks passwords, but offers none, and lets members in without one"


UNPROTECTED = Protection()


def read_protection(given: Mapping[str, Property], on: Callable[[str], bool]) -> Protection:
    """Read the settings. `on` returns whether a flag is true. Raises BadInput if settings contradict each other."""
    for key, needed in ((OF_CALLERS, SASL), (OF_ITSELF, SASL), (OF_CALLERS, OF_ITSELF)):
        if on(key) and not on(needed):
            raise BadInput(f"{given[key].where}: {key} is true, and also needs {needed}=true")
    sections = {
        name: given[key].value
        for name, key in (
            ("server_section", "quorum.auth.server.saslLoginContext"),
            ("learner_section", "quorum.auth.learner.saslLoginContext"),
        )
        if key in given
    }
    return Protection(
        tls=on("sslQuorum"),
        both=on("portUnification"),
        reload=on("sslQuorumReloadCertFiles"),
        sasl=on(SASL),
        demand_sasl=on(OF_CALLERS),
        prove_sasl=on(OF_ITSELF),
        **sections,
    )
