"""Who may connect to a server: TLS, key stores, SASL, and the audit log."""
