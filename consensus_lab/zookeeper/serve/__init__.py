"""A ZooKeeper server on real sockets and files: configuration, data directory, client ports and admin interfaces.

All code with sockets, files, clocks and threads is in this package. `zookeeper.core` decides what a request does. Begin
with `standalone` for a single server, and with `ensemble/member.py` for a member of an ensemble.

The manual lists the main differences from Apache's server. The smaller ones below are also intended. Most of what
they say about Apache's server rests on reading its source code, and our tests don't check it on a running server.

- If a system property has an invalid value, both servers fall back to the default, but ours also reports this in its
  log. The exact spelling matters: only `forceSync=no` turns off fsync, and only `skipACL=yes` turns off access control.
- Our server accepts a `zoo.cfg` that begins with a byte-order mark, or in which `autopurge.purgeInterval` has a unit,
  such as `12h`. Version 3.9 of Apache's server does not start with such a file.
- A `server.N` line may list several addresses, separated by `|`, even without `multiAddress.enabled=true`.
- The path in `dataDir` may contain accented characters. Apache's server misreads such a path and creates a folder with
  a different name. Our server normally uses the folder that you specified, but if that folder doesn't exist and the
  misnamed one does, it uses the misnamed one. The log shows which folder was chosen.
- With `client.portUnification=true`, a client that uses TLS is identified by its certificate, even without
  `authProvider.x509`.
- Connections to the ports that members use to talk to each other are limited in time, size and number. Apache's server
  does not count these connections, and it restarts its timeout after every byte.
- When a member has to connect back to another member that has contacted it, there are two addresses that it could use:
  the one in its own configuration, and the one in the other member's greeting. Our server tries the configured address
  first, and falls back on the greeting only if that fails. Apache's server uses only the address in the greeting.
- A member that has no leader tries to contact the missing voters every 2 s, whereas Apache's server waits longer and
  longer between attempts, up to a minute. The settings `fastleader.minNotificationInterval`,
  `fastleader.maxNotificationInterval` and `oraclePath` have no effect.
- In read-only mode, clients can open a new session even without `localSessionsEnabled=true`. In the same situation,
  Apache's server sends a reply that clients cannot parse.
- When our server resumes after a pause, such as a suspended virtual machine, it first reads whatever its clients have
  sent in the meantime, and only then expires sessions. Apache's server does not wait until it has read those messages.
- In the output of `mntr`, the response cache hits and the per-namespace traffic are always 0, because counting them
  would slow down every read. The `learner_handler_qp_size` metric is missing, because our leader does not keep a
  separate queue for each learner.
- If a member receives an unknown or unexpected packet, it closes the connection and looks for a leader again. Apache's
  server ignores most such packets.
- If the leader skips a transaction, a member stops with the message "does not follow". In version 3.9.3, Apache's
  follower logs a warning and continues despite the gap. Since 3.9.4, it throws an exception if the gap is within an
  epoch (ZOOKEEPER-4925).
- A follower that is still being brought up to date is not dropped after `initLimit`, as long as it keeps reading the
  data that it is sent.
- A follower that is more than `syncLimit` behind is dropped unless it is gaining on the leader. Apache's leader does
  not count the time that a write spends in the leader's own queue, so it keeps a follower that falls further and
  further behind.
- Any number of observers can be sent their missing writes at the same time, so `leader.maxConcurrentDiffSyncs` has no
  effect. Apache's leader serves 100 at a time.
- If two servers use the same number, the later connection replaces the earlier one, whereas Apache's leader keeps both.
"""
