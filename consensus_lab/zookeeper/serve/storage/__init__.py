"""The data folder of a server: its transaction log, its snapshots, and how it starts from them."""
