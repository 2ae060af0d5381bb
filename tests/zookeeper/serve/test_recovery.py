"""What a server knows when it is switched on again: what was promised, or a sentence that says what is lost."""

import sys
from contextlib import suppress
from io import BytesIO
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.snapshot import SnapshotError
from consensus_lab.zookeeper.core.txns import encode_txn
from consensus_lab.zookeeper.serve.errors import DamagedError, MissingError
from consensus_lab.zookeeper.serve.storage import snappy
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.recovery import Recovered, recover
from consensus_lab.zookeeper.serve.storage.snapshot_file import Style, write_snapshot
from consensus_lab.zookeeper.serve.storage.txn_log_file import LogFile, truncate
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ACL, CreateTxn, DeleteTxn, Id, SetDataTxn
from tests.net.syncs import synced_inodes

OPEN = (ACL(31, Id("world", "anyone")),)
BLOCK = 8192


def folder_in(path: Path) -> DataDir:
    folder = DataDir(path / "version-2", path / "version-2")
    folder.open()
    return folder


def created(zxid: int) -> bytes:
    """A transaction that creates /nZXID."""
    txn = CreateTxn(f"/n{zxid}", b"data", OPEN, False, zxid % 1000)
    return encode_txn(1, 1, zxid, 1000, OpCode.create, txn, None)


def write(folder: DataDir, *batches: list[bytes]) -> LogFile:
    log = LogFile(folder, block=BLOCK)
    for batch in batches:
        log.append(batch)
    return log


def told(folder: DataDir, **options: Any) -> tuple[Recovered, list[str]]:
    warnings: list[str] = []
    return recover(folder, DataTree(), warnings.append, **options), warnings


def nodes_of(recovered: Recovered) -> list[str]:
    return [path for path in recovered.database.tree.nodes if path.startswith("/n")]


def test_what_is_read_is_made_durable_first(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """A server that is killed before its fsync leaves transactions that only the kernel's memory holds."""
    told(folder := folder_in(tmp_path))
    write(folder, [created(1)]).close()
    synced = synced_inodes(monkeypatch)
    assert nodes_of(told(folder)[0]) == ["/n1"]
    assert {*synced} == {path.stat().st_ino for path in (folder.log_dir, *folder.log_dir.iterdir())}


def test_a_new_folder_gets_its_first_snapshot(tmp_path: Path) -> None:
    recovered, warnings = told(folder := folder_in(tmp_path))
    assert recovered.snapshot == folder.snapshot_dir / "snapshot.0"
    assert not warnings
    assert told(folder)[0].database.tree.last_processed_zxid == 0


def test_an_empty_folder_may_have_to_be_declared_new_and_that_counts_once(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    with pytest.raises(
        DamagedError, match=r"there is no data, and db\.autocreate is false; .* create an empty file .*/initialize"
    ):
        told(folder, autocreate=False)
    (tmp_path / "initialize").touch()
    recovered, _ = told(folder, autocreate=False)
    assert recovered.snapshot == folder.snapshot_dir / "snapshot.0"
    assert not (tmp_path / "initialize").exists()
    assert told(folder, autocreate=False)[0].snapshot == recovered.snapshot


def test_the_log_is_replayed_over_the_snapshot(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    write(folder, [created(1), created(2)], [created(3)]).close()
    recovered, _ = told(folder)
    assert nodes_of(recovered) == ["/n1", "/n2", "/n3"]
    assert (recovered.replayed, recovered.database.tree.last_processed_zxid) == (3, 3)


def test_replaying_transactions_of_the_snapshot_does_no_harm(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    changed = encode_txn(1, 2, 2, 1002, OpCode.set_data, SetDataTxn("/n1", b"new", 1), None)
    gone = encode_txn(1, 3, 3, 1003, OpCode.delete, DeleteTxn("/n1"), None)
    write(folder, [created(1), changed, gone, created(4)]).close()
    database = told(folder)[0].database
    fuzzy = write_snapshot(folder, database)
    fuzzy.rename(folder.snapshot_named(1))  # as if it had begun after the first transaction, and ended after the last
    assert nodes_of(told(folder)[0]) == ["/n4"]


def test_a_torn_end_of_the_log_was_never_promised_and_is_left_out(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    write(folder, [created(1)], [created(2)]).close()
    path = folder.log_named(1)
    data = bytearray(path.read_bytes())
    torn = data.rstrip(b"\0")
    path.write_bytes(torn[:-1])
    assert nodes_of(told(folder)[0]) == ["/n1"]


@pytest.mark.parametrize("content", [b"", bytes(BLOCK)], ids=["empty", "zeros"])
def test_a_log_that_was_begun_and_holds_nothing_is_deleted(tmp_path: Path, content: bytes) -> None:
    """After a power failure the size of a file may be on the disk, and not yet its first bytes."""
    folder = folder_in(tmp_path)
    told(folder)
    write(folder, [created(1)]).close()
    folder.log_named(2).write_bytes(content)
    assert nodes_of(told(folder)[0]) == ["/n1"]
    assert not folder.log_named(2).exists()


def test_a_last_log_with_a_part_of_its_header_is_kept_and_the_remedy_is_named(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    write(folder, [created(1)]).close()
    folder.log_named(2).write_bytes(folder.log_named(1).read_bytes()[:6])
    with pytest.raises(DamagedError, match=r"log\.2: .*only 6 bytes.*delete this file"):
        told(folder)
    folder.log_named(2).unlink()
    assert nodes_of(told(folder)[0]) == ["/n1"]


def test_opening_names_only_the_data_folders_that_it_creates(tmp_path: Path) -> None:
    (tmp_path / "logs").mkdir()
    folder = DataDir(tmp_path / "data" / "version-2", tmp_path / "logs" / "version-2")
    assert folder.open() == [tmp_path / "data"]
    assert folder.open() == []


def test_damage_inside_the_log_stops_the_server(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    write(folder, [created(1)], [created(2)]).close()
    data = bytearray(folder.log_named(1).read_bytes())
    data[40] ^= 1
    folder.log_named(1).write_bytes(data)
    with pytest.raises(DamagedError, match=r"log\.1: at byte 16: the checksum of an entry is wrong"):
        told(folder)


def test_a_transaction_that_is_missing_between_two_logs_stops_the_server(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    log = write(folder, [created(1), created(2)])
    log.roll()
    log.append([created(4)])
    log.close()
    with pytest.raises(DamagedError, match=r"log\.4: the transactions 0x3 to 0x3 are missing before it"):
        told(folder)


def test_a_log_that_ends_before_its_fuzzy_snapshot_stops_the_server(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    write(folder, [created(1), created(2), created(3)]).close()
    write_snapshot(folder, told(folder)[0].database).rename(folder.snapshot_named(1))
    truncate(folder, 2)
    with pytest.raises(
        DamagedError, match=r"the transactions 0x3 to 0x3 are missing, and .*snapshot\.1 has only a part of them"
    ):
        told(folder)


def test_zxids_begin_again_in_a_new_epoch(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    write(folder, [created(1), created((1 << 32) + 1)]).close()
    assert told(folder)[0].replayed == 2


def test_a_damaged_snapshot_is_passed_over_for_an_older_one(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    write(folder, [created(1), created(2)]).close()
    database = told(folder)[0].database
    newest = write_snapshot(folder, database)
    data = bytearray(newest.read_bytes())
    data[30] ^= 1
    newest.write_bytes(data)
    recovered, warnings = told(folder)
    assert nodes_of(recovered) == ["/n1", "/n2"]
    assert recovered.snapshot == folder.snapshot_named(0)
    assert warnings == [f"{newest} is skipped: the checksum of the bytes before it is wrong"]


def test_without_any_readable_snapshot_the_server_does_not_start(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    data = bytearray(folder.snapshot_named(0).read_bytes())
    data[30] ^= 1
    folder.snapshot_named(0).write_bytes(data)
    with pytest.raises(DamagedError, match="none of the snapshots can be read"):
        told(folder)


def test_a_log_without_any_snapshot_is_replayed_only_on_demand(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    write(folder, [created(1)]).close()
    with pytest.raises(DamagedError, match="so a snapshot was lost"):
        told(folder)
    assert nodes_of(told(folder, trust_empty=True)[0]) == ["/n1"]


def test_snapshots_that_are_empty_files_are_named(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    write(folder, [created(1)]).close()
    (folder.snapshot_dir / "snapshot.0").touch()
    with pytest.raises(DamagedError, match=r"no snapshot except empty files \(snapshot\.0\)"):
        told(folder)


@pytest.mark.parametrize("suffix", [".gz", ".snappy"])
def test_a_compressed_snapshot_is_read_and_written(tmp_path: Path, suffix: str) -> None:
    folder = folder_in(tmp_path)
    recovered, _ = told(folder, style=Style(suffix))
    assert recovered.snapshot == folder.snapshot_dir / f"snapshot.0{suffix}"
    write(folder, [created(1)]).close()
    write_snapshot(folder, told(folder)[0].database, Style(suffix))
    assert nodes_of(told(folder)[0]) == ["/n1"]


@given(st.binary(max_size=300), st.binary(max_size=50))
def test_snappy_data_is_unpacked_and_other_data_refused(data: bytes, noise: bytes) -> None:
    packed = b"".join(snappy.packed([data * 100] * 5))
    assert b"".join(snappy.unpacked(BytesIO(packed))) == data * 500
    for damaged in (packed[:-1], snappy.HEADER + noise):
        with suppress(SnapshotError):
            list(snappy.unpacked(BytesIO(damaged)))


def test_without_the_snappy_package_the_message_names_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "cramjam", None)
    with pytest.raises(MissingError, match=r"needs the package cramjam: .* -m pip install .cramjam"):
        snappy.require()
    with pytest.raises(SnapshotError, match="it is compressed with snappy, which needs the package cramjam"):
        list(snappy.unpacked(BytesIO(snappy.HEADER)))


def test_a_log_lies_in_zeros_and_rolls_to_a_file_named_after_its_first_transaction(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    log = write(folder, [created(1)])
    assert folder.log_named(1).stat().st_size == BLOCK + 16
    log.roll()
    log.append([created(2)])
    log.close()
    assert [file.zxid for file in folder.logs()] == [1, 2]


def test_a_log_beyond_its_limit_is_left_for_a_new_one(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    log = LogFile(folder, block=BLOCK, limit=150)
    log.append([created(1)])
    log.append([created(2)])
    log.append([created(3)])
    log.close()
    assert [file.zxid for file in folder.logs()] == [1, 3]


def test_truncation_removes_later_transactions(tmp_path: Path) -> None:
    folder = folder_in(tmp_path)
    told(folder)
    log = write(folder, [created(1), created(2), created(3)])
    log.roll()
    log.append([created(4)])
    log.close()
    truncate(folder, 2)
    assert nodes_of(told(folder)[0]) == ["/n1", "/n2"]
    assert [file.zxid for file in folder.logs()] == [1]
