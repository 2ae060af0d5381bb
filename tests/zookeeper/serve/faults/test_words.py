"""What users give to a fault, in a call or as a typed word. No server is started."""

import asyncio
from datetime import timedelta
from pathlib import Path

import pytest
from prompt_toolkit.application import create_app_session
from prompt_toolkit.input import create_pipe_input
from prompt_toolkit.output import DummyOutput

from consensus_lab.zookeeper.serve.faults.control import Control
from consensus_lab.zookeeper.serve.faults.reports import FaultError, SessionInfo, milliseconds_of, session_of
from consensus_lab.zookeeper.serve.local_ensemble import WORDS, LocalEnsemble, ServerProcess
from consensus_lab.zookeeper.serve.on_log.ensemble import LogEnsemble
from consensus_lab.zookeeper.shell.prompt import EnsemblePrompt
from consensus_lab.zookeeper.shell.show import Show
from tests.zookeeper.serve.reserved_ports import release_ports  # noqa: F401

ID = 0x100007F3A2C0000


@pytest.mark.parametrize("given", [ID, hex(ID), f"{ID:x}", str(ID), (ID, bytes(16))])
def test_a_session_is_given_as_people_have_it(given: object) -> None:
    assert session_of(given) == ID


def test_the_id_of_a_server_with_a_high_number_is_negative() -> None:
    assert session_of("0xff00000000000001") == session_of(-(1 << 56) + 1) == -(1 << 56) + 1


@pytest.mark.parametrize("given", [None, "mine", True, 1.5, (1, 2)])
def test_what_is_no_session_is_told_what_to_write(given: object) -> None:
    with pytest.raises(FaultError, match="client_id"):
        session_of(given)


def test_time_moves_only_on() -> None:
    assert [milliseconds_of(each) for each in (0.1, timedelta(minutes=1))] == [100, 60_000]
    for wrong in (-1, float("nan"), float("inf"), "60"):
        with pytest.raises(FaultError, match="a number of seconds"):
            milliseconds_of(wrong)


def answers(folder: Path, *lines: str, kind: type[LocalEnsemble] = LocalEnsemble) -> list[str]:
    output: list[str] = []
    ensemble = kind(folder, 3, say=output.append)
    ensemble.prepare()

    async def type_all() -> None:
        for line in lines:
            await ensemble.obey(line.split())

    asyncio.run(type_all())
    return output


@pytest.mark.parametrize(
    ("line", "answer"),
    [
        ("pau 1", "server 1 is down: nothing to pause"),
        ("k 1", "server 1 is down: nothing to kill"),
        ("r", "'r' is not a command; use one of restart, resume"),
        ("rest", "restart needs the number"),
        ("resu 1", "server 1 is down: nothing to resume"),
        ("hea 1", "server 1 is not cut off"),
        ("c 1", "the network is split: 1 | 2 3."),
        ("par 2,3", "the network is split: 1 | 2 3."),
        ("partition 1/2", "the network is split: 1 | 2 | 3."),
        ("partition 1 2 3", "a partition needs two sides"),
        ("partition 1 | 1", "server 1 is on two sides"),
        ("partition 4", "4 is not the number of a server; there are 1, 2, 3"),
        ("partition leader", "there is no leader right now"),
        ("expire", "expire needs the id of a session"),
        ("expire a", "expire needs the id of a session"),
        ("expire 0x12", "no session can expire, because there is no quorum: server 1 is down"),
        ("sessions", "the sessions cannot be listed"),
        ("cut all", "all clients are disconnected"),
        ("drop clients", "no client is connected"),
        ("kill leader", "there is no leader right now"),
        ("lose write", "'write' is not an operation; use one of create, delete, set"),
        ("lose /a ls", "the next get_children on /a will be carried out"),
        ("advance soon", "advance needs a time"),
        ("advance 2 h", "time cannot end a session or a node, because there is no quorum"),
    ],
)
def test_each_line_gets_an_answer(tmp_path: Path, line: str, answer: str) -> None:
    (output,) = answers(tmp_path, line)
    assert output.startswith(answer)


@pytest.mark.parametrize("word", ["start", "restart", "resume"])
def test_the_word_leader_does_not_bring_back_the_one_that_was_killed(tmp_path: Path, monkeypatch, word: str) -> None:
    running, output = {1, 2, 3}, list[str]()
    ensemble = LocalEnsemble(tmp_path, 3, say=output.append)
    ensemble.prepare()
    monkeypatch.setattr(ServerProcess, "runs", property(lambda server: server.sid in running))
    monkeypatch.setattr(ServerProcess, "kill", lambda server: running.remove(server.sid))
    monkeypatch.setattr(ServerProcess, "start", lambda server: output.append("started"))
    for leader, line in (3, "kill leader"), (2, f"{word} leader"):
        for sid, server in ensemble.servers.items():
            server.role = "leader" if sid == leader else "follower"
        asyncio.run(ensemble.obey(line.split()))
    assert output == ["`leader` is server 2 now. To bring the old leader back, type: start 3"]


def test_a_healed_server_joins_those_that_were_not_cut_off(tmp_path: Path) -> None:
    *_, one, both = answers(tmp_path, "cut 1", "cut 2", "heal 1", "heal")
    assert "2 | 1 3." in one
    assert both == "all servers reach each other again"


def test_on_a_log_help_leaves_out_what_does_not_work_there(tmp_path: Path) -> None:
    (everything,) = answers(tmp_path, "help")
    fewer, refusal = answers(tmp_path, "help", "advance 1", kind=LogEnsemble)
    assert {line.split()[0] for line in everything.splitlines() if line} >= set(WORDS)
    assert "advance" not in fewer
    assert refusal.startswith("advance does not work with --log")


def test_the_status_shows_each_fault_that_lasts(tmp_path: Path) -> None:
    ensemble = LocalEnsemble(tmp_path, 3)
    ensemble.prepare()
    for line in ("partition 1 | 2 | 3", "cut clients", "lose set /a"):
        asyncio.run(ensemble.obey(line.split()))
    assert ensemble.describe().endswith("3: down, cut off; cut off: all clients; answer still to lose: set on /a")


def test_a_person_gets_history_whole_words_and_an_answer_to_each(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "30")
    monkeypatch.setattr(ServerProcess, "start", lambda server: None)
    output: list[str] = []
    ensemble = LocalEnsemble(tmp_path, 3, say=output.append)
    ensemble.prepare()

    async def obey_all(prompt: EnsemblePrompt) -> None:
        while await ensemble.obey((await prompt.readline()).decode().split()):
            pass

    with create_pipe_input() as keys, create_app_session(keys, DummyOutput()):
        keys.send_text("sta\rpau 1\rstart 1\r\x04")
        asyncio.run(obey_all(EnsemblePrompt(ensemble, tmp_path / "history")))
    assert output == [
        "'sta' is not a command; use\n  one of start, status",
        "server 1 is down: nothing to\n  pause",
        "starting server 1",
    ]
    assert (tmp_path / "history").read_text() == "sta\npau 1\nstart 1\n"


def test_a_session_may_be_shortened_as_on_the_screen(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    sessions = [SessionInfo(session_id, 30, 1, ()) for session_id in (ID, ID + 1)]
    monkeypatch.setattr(Control, "sessions", lambda _: sessions)
    lines = ("cut 0x10…0001", "heal 0x10...0001", "expire 0x10…", "drop 0x20…0000")
    cut, healed, several, none = answers(tmp_path, *lines)
    assert cut.startswith(f"the client of session {ID + 1:#x} is disconnected")
    assert healed == "that client can connect again"
    assert several == f"0x10… fits several sessions: {ID:#x}, {ID + 1:#x}"
    assert none == "0x20…0000 fits no open session; `sessions` lists them"


def test_the_help_of_zk_show_fits_its_box_in_a_window_of_80_columns(tmp_path: Path) -> None:
    real = Show(LocalEnsemble(tmp_path, 3))
    real.enter("help")
    assert [line for line in real.said.get().splitlines() if len(line) > 71] == []
