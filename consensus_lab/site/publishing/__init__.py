"""How a built site reaches its readers: the address to install from, the offline copy, and a server on loopback.

Begin with `contents` for what goes into a build, and with `local` for the server.
"""
