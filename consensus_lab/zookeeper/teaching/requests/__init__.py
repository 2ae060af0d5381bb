"""Follows requests through real servers: `--requests` records them, and `zk follow` shows them.

taps, rule_taps     in the server: turn what its recording points report (`core/recording.py`) into events
fields, events      which bytes of a request are recorded; the file
lives               in the reader: joins the events of all servers into the life of each request
pieces              the pieces of a server, with the lesson and the chapter that teach each
telling             a life in sentences
chains              the picture of a write on its way through the request processors
journeys            all that for the screen, with the record on disk

Begin with `taps` for the server's side, and with `lives` for the reader's.
"""
