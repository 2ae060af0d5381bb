"""What runs in the process of a test's server. The test's own process imports only these exit codes."""

FAILED, BAD_SETTINGS, PORT_TAKEN = 1, 2, 3
