"""The dials of the chapters on two- and three-phase commit."""
