"""The part of a configuration that concerns requests: limits, features, and the schemes that authenticate clients.

(Apache: ProviderRegistry.java, and the system properties of each provider.)
"""

from collections.abc import Mapping
from dataclasses import fields

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.core import acl
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.serve.configuration.config import Config
from consensus_lab.zookeeper.serve.configuration.settings import parse_list

PROVIDER_PREFIX = "zookeeper.authProvider."
SUPER_USER = "zookeeper.superUser"
SCHEMES = {
    "org.apache.zookeeper.server.auth.DigestAuthenticationProvider": "digest",
    "org.apache.zookeeper.server.auth.X509AuthenticationProvider": "x509",
    "org.apache.zookeeper.server.auth.SASLAuthenticationProvider": "sasl",
    "org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider": "ensemble",
}
"""The Java classes that authProvider.N may name, each with the authentication scheme that it provides."""


def core_settings(config: Config) -> Settings:
    """Make the settings of `zookeeper.core` from the server's configuration. Raises BadInput."""
    server_settings = config.settings
    # Most fields have the same name in both classes, and are simply copied.
    shared_values = {}
    for core_field in fields(Settings):
        if hasattr(server_settings, core_field.name):
            shared_values[core_field.name] = getattr(server_settings, core_field.name)

    # In the configuration, a timeout of -1 stands for a multiple of tickTime. The core needs the actual number.
    min_timeout, max_timeout = server_settings.timeouts
    shared_values["min_session_timeout"] = min_timeout
    shared_values["max_session_timeout"] = max_timeout
    return Settings(
        **shared_values,
        longest_frame=server_settings.max_buffer,
        providers=providers(config),
        sasl=_sasl_provider(config),
        enforced_schemes=enforced_schemes(config),
        container_check_interval=server_settings.container_interval,
        containers_per_minute=server_settings.container_per_minute,
    )


def enforced_schemes(config: Config) -> frozenset[str]:
    """Return the schemes that are enforced: a client must authenticate with one of them before its first request.

    If SASL is required, no other scheme is accepted, because every client can invent a digest user. Raises BadInput if
    enforcement is on, but names no scheme or one that is not configured. (AuthenticationHelper.java.)
    """
    settings = config.settings
    schemes: tuple[str, ...]
    if settings.require_sasl:
        key = "sessionRequireClientSASLAuth"
        schemes = ("sasl",)
    elif settings.enforce_auth:
        key = "enforce.auth.schemes"
        schemes = settings.enforce_auth_schemes
    else:
        return frozenset()

    # Error messages begin with the setting's file and line, such as "zoo.cfg, line 3: ".
    place = config.place(f"zookeeper.{key}") or config.place("zookeeper.enforce.auth.enabled")
    if not schemes:
        raise BadInput(f"{place}enforce.auth.enabled is true, but enforce.auth.schemes names no scheme")
    configured_schemes = providers(config)
    for scheme in schemes:
        if scheme not in configured_schemes:
            raise BadInput(
                f"{place}{key} needs the scheme {scheme}, which is not configured; add it with authProvider.N"
            )
    return frozenset(schemes)


def providers(config: Config) -> Mapping[str, acl.Provider]:
    """Return the provider of each enabled scheme: ip, digest, those that authProvider.N adds, and x509 with TLS."""
    settings = config.settings
    listed_names = config.properties.get("zookeeper.ensembleAuthName")
    ensemble_names = None if listed_names is None else parse_list(listed_names)
    available: dict[str, acl.Provider] = {
        "ip": acl.IpProvider(),
        "digest": acl.DigestProvider(settings.super_digest, settings.digest_algorithm),
        "x509": acl.X509Provider(settings.x509_super_user),
        "sasl": _sasl_provider(config),
        "ensemble": acl.EnsembleProvider(ensemble_names),
    }

    enabled = ["ip"]
    if settings.digest_auth:
        enabled.append("digest")
    for key, class_name in sorted(config.properties.items()):
        if key.startswith(PROVIDER_PREFIX) and class_name in SCHEMES:
            enabled.append(SCHEMES[class_name])
    if settings.secure_client_port is not None or settings.port_unification:
        enabled.append("x509")
    return {scheme: available[scheme] for scheme in enabled}


def unknown_providers(config: Config) -> list[str]:
    """Return a warning for each authProvider.N with an unknown class. Apache, too, ignores a class it cannot load."""
    warnings = []
    for key, class_name in config.properties.items():
        if key.startswith(PROVIDER_PREFIX) and class_name not in SCHEMES:
            warnings.append(
                f"{config.place(key)}{key.removeprefix('zookeeper.')} is {class_name!r}, which is unknown and ignored; "
                f"allowed: {', '.join(SCHEMES)}"
            )
    return warnings


def _sasl_provider(config: Config) -> acl.SaslProvider:
    """Make the provider of the scheme sasl. Its super users are the values of superUser and of each superUser.N."""
    super_users = []
    for key, user in config.properties.items():
        if key == SUPER_USER or key.startswith(f"{SUPER_USER}."):
            super_users.append(user)
    return acl.SaslProvider(super_users, config.settings.sasl_public_user)
