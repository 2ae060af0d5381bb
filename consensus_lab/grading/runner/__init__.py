"""What gives a file the same marks everywhere: on any Python, beside a broken library, and with plain pytest."""
