"""How a built site reaches its readers: the address to install from, the offline copy, and a server on loopback."""
