"""The header of the files in the data directory, as in `org.apache.zookeeper.server.persistence`."""

from __future__ import annotations

from consensus_lab.zookeeper.wire.jute import Int, Long, record


@record
class FileHeader:
    magic: Int
    version: Int
    dbid: Long
