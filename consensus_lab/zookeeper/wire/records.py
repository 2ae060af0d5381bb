"""Every record of ``zookeeper.jute``, the file in which Apache declares its formats.

Each section here corresponds to one module there. The fields have Apache's names in
Python's spelling, and they are encoded in the order of their declaration.
"""

from consensus_lab.zookeeper.wire.jute import (
    Boolean,
    Buffer,
    Int,
    Long,
    Ustring,
    Vector,
    record,
)

# -- what clients and servers share: `org.apache.zookeeper.data` -----------------------


@record
class Id:
    scheme: Ustring | None  # how the client proves the id, such as "digest" or "ip"
    id: Ustring | None


@record
class ACL:
    perms: Int  # the bits of `Perms`
    id: Id


@record
class Stat:
    czxid: Long  # the transaction that created the node
    mzxid: Long  # the transaction that last wrote its data
    ctime: Long  # the times of those two transactions, in ms since 1970
    mtime: Long
    version: Int  # the number of changes to its data
    cversion: Int  # the number of changes to its list of children
    aversion: Int  # the number of changes to its ACL
    ephemeral_owner: Long  # the session that owns an ephemeral node, or else 0
    data_length: Int
    num_children: Int
    pzxid: Long  # the transaction that last changed its list of children


@record
class StatPersisted:
    """The part of a Stat that a snapshot stores. The rest can be computed."""

    czxid: Long
    mzxid: Long
    ctime: Long
    mtime: Long
    version: Int
    cversion: Int
    aversion: Int
    ephemeral_owner: Long
    pzxid: Long


@record
class ClientInfo:
    auth_scheme: Ustring
    user: Ustring


# -- requests and responses of the client port: `org.apache.zookeeper.proto` -----------


@record
class ConnectRequest:
    protocol_version: Int
    last_zxid_seen: Long
    timeout: Int
    session_id: Long  # 0 asks for a new session
    passwd: Buffer | None
    read_only: Boolean


@record
class ConnectResponse:
    protocol_version: Int
    timeout: Int  # in ms; 0 means that the session has expired
    session_id: Long
    passwd: Buffer | None
    read_only: Boolean


@record
class SetWatches:
    relative_zxid: Long  # the last transaction that the client has seen
    data_watches: Vector[Ustring]
    exist_watches: Vector[Ustring]
    child_watches: Vector[Ustring]


@record
class SetWatches2:
    relative_zxid: Long
    data_watches: Vector[Ustring]
    exist_watches: Vector[Ustring]
    child_watches: Vector[Ustring]
    persistent_watches: Vector[Ustring]
    persistent_recursive_watches: Vector[Ustring]


@record
class RequestHeader:
    xid: Int  # the client's number for this request, which the reply repeats
    type: Int  # an `OpCode`


@record
class MultiHeader:
    type: Int  # the `OpCode` of the next operation
    done: Boolean  # True only in the header that marks the end of a multi
    err: Int  # in a reply: an error `Code`, or 0


@record
class AuthPacket:
    type: Int
    scheme: Ustring | None
    auth: Buffer | None


@record
class ReplyHeader:
    xid: Int  # that of the request
    zxid: Long
    err: Int  # an error `Code`, or 0


@record
class GetDataRequest:
    path: Ustring
    watch: Boolean


@record
class SetDataRequest:
    path: Ustring | None
    data: Buffer | None
    version: Int


@record
class ReconfigRequest:
    joining_servers: Ustring | None
    leaving_servers: Ustring | None
    new_members: Ustring | None
    cur_config_id: Long  # the expected version of the configuration, or -1 for any


@record
class SetDataResponse:
    stat: Stat


@record
class GetSASLRequest:
    token: Buffer | None


@record
class SetSASLRequest:
    token: Buffer | None


@record
class SetSASLResponse:
    token: Buffer | None


@record
class CreateRequest:
    path: Ustring | None
    data: Buffer | None
    acl: Vector[ACL] | None
    flags: Int  # a `CreateMode`, such as ephemeral


@record
class CreateTTLRequest:
    path: Ustring | None
    data: Buffer | None
    acl: Vector[ACL] | None
    flags: Int  # a `CreateMode`
    ttl: Long  # the time to live, in ms


@record
class DeleteContainerRequest:
    """Apache declares this record in DeleteContainerRequest.java, not in jute."""

    path: Ustring


@record
class DeleteRequest:
    path: Ustring
    version: Int  # the expected version, or -1 for any


@record
class GetChildrenRequest:
    path: Ustring
    watch: Boolean


@record
class GetAllChildrenNumberRequest:
    path: Ustring


@record
class GetChildren2Request:
    path: Ustring
    watch: Boolean


@record
class CheckVersionRequest:
    path: Ustring
    version: Int  # the expected version, or -1 for any


@record
class SyncRequest:
    path: Ustring | None


@record
class SyncResponse:
    path: Ustring | None


@record
class GetACLRequest:
    path: Ustring


@record
class SetACLRequest:
    path: Ustring | None
    acl: Vector[ACL] | None
    version: Int  # the expected version of the ACL, or -1 for any


@record
class SetACLResponse:
    stat: Stat


@record
class AddWatchRequest:
    path: Ustring | None
    mode: Int  # an `AddWatchMode`


@record
class WatcherEvent:
    type: Int  # an `EventType`
    state: Int  # the state of the connection
    path: Ustring


@record
class ErrorResponse:
    err: Int  # an error `Code`


@record
class CreateResponse:
    path: Ustring


@record
class Create2Response:
    path: Ustring
    stat: Stat


@record
class ExistsRequest:
    path: Ustring
    watch: Boolean


@record
class ExistsResponse:
    stat: Stat


@record
class GetDataResponse:
    data: Buffer | None
    stat: Stat


@record
class GetChildrenResponse:
    children: Vector[Ustring]


@record
class GetAllChildrenNumberResponse:
    total_number: Int


@record
class GetChildren2Response:
    children: Vector[Ustring]
    stat: Stat


@record
class GetACLResponse:
    acl: Vector[ACL] | None
    stat: Stat


@record
class CheckWatchesRequest:
    path: Ustring | None
    type: Int  # a `WatcherType`


@record
class RemoveWatchesRequest:
    path: Ustring | None
    type: Int  # a `WatcherType`


@record
class GetEphemeralsRequest:
    prefix_path: Ustring | None


@record
class GetEphemeralsResponse:
    ephemerals: Vector[Ustring]


@record
class WhoAmIResponse:
    client_info: Vector[ClientInfo]


# -- transactions in the log and in proposals: `org.apache.zookeeper.txn` --------------


@record
class TxnDigest:
    version: Int
    tree_digest: Long


@record
class TxnHeader:
    client_id: Long  # the session that sent the request
    cxid: Int  # the xid of that request
    zxid: Long
    time: Long  # ms since 1970
    type: Int  # an `OpCode`


@record
class CreateTxnV0:
    path: Ustring
    data: Buffer | None
    acl: Vector[ACL] | None
    ephemeral: Boolean


@record
class CreateTxn:
    path: Ustring
    data: Buffer | None
    acl: Vector[ACL] | None
    ephemeral: Boolean
    parent_cversion: Int  # the parent's cversion after this create


@record
class CreateTTLTxn:
    path: Ustring
    data: Buffer | None
    acl: Vector[ACL] | None
    parent_cversion: Int
    ttl: Long  # the time to live, in ms


@record
class CreateContainerTxn:
    path: Ustring
    data: Buffer | None
    acl: Vector[ACL] | None
    parent_cversion: Int


@record
class DeleteTxn:
    path: Ustring


@record
class SetDataTxn:
    path: Ustring
    data: Buffer | None
    version: Int  # the node's new version


@record
class CheckVersionTxn:
    path: Ustring
    version: Int


@record
class SetACLTxn:
    path: Ustring
    acl: Vector[ACL] | None
    version: Int


@record
class CreateSessionTxn:
    timeout: Int


@record
class CloseSessionTxn:
    paths_to_delete: Vector[Ustring]


@record
class ErrorTxn:
    err: Int  # the `Code` with which the write was refused


@record
class Txn:
    type: Int  # an `OpCode`
    data: Buffer | None


@record
class MultiTxn:
    txns: Vector[Txn]


# -- messages within an ensemble: `org.apache.zookeeper.server.quorum` -----------------


@record
class LearnerInfo:
    serverid: Long
    protocol_version: Int
    config_version: Long


@record
class QuorumPacket:
    type: Int
    zxid: Long
    data: Buffer | None
    authinfo: Vector[Id] | None


@record
class QuorumAuthPacket:
    magic: Long
    status: Int
    token: Buffer | None


# -- the header of data files: `org.apache.zookeeper.server.persistence` ---------------


@record
class FileHeader:
    magic: Int
    version: Int
    dbid: Long
