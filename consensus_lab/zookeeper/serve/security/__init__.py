"""Who may connect to a server: TLS, key stores, SASL, and the audit log.

Begin with `tls` for encrypted connections, and with `sasl` for logins.
"""
