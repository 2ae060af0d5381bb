"""The widgets of the chapter on a server's memory, its files and its start."""
