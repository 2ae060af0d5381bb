"""A connect string names servers and perhaps a root, or a sentence says what is wrong with it."""

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.client.connect_string import ConnectStringParser


@pytest.mark.parametrize(
    ("text", "servers", "chroot"),
    [
        ("127.0.0.1:2181", "127.0.0.1:2181", ""),
        ("one,two:2182", "one:2181 two:2182", ""),
        ("one:1, two:2 ,/app/part", "one:1 two:2", "/app/part"),
        ("one/", "one:2181", ""),
        ("[::1]:2181,[fe80::1]/app", "[::1]:2181 [fe80::1]:2181", "/app"),
        ("::1:2181,0:0:0:0:0:0:0:1:2182/app", "[::1]:2181 [0:0:0:0:0:0:0:1]:2182", "/app"),
    ],
)
def test_servers_and_chroot_are_read(text: str, servers: str, chroot: str) -> None:
    parser = ConnectStringParser(text)
    assert " ".join(map(str, parser.servers)) == servers
    assert parser.chroot == chroot


@pytest.mark.parametrize(
    ("text", "named"),
    [
        *(("", "no server"), ("/app", "no server"), ("one:0", "port 0"), ("one:99999", "99999"), ("::1", "brackets")),
        *(("one:x", "one:x"), ("one/app/", "/app/"), ("one//app", "//app"), ("one two", "one two")),
        *(("2001:db8::1", "brackets"), ("one:1:2", "brackets"), ("::1:0", "port 0")),
    ],
)
def test_an_invalid_connect_string_is_named(text: str, named: str) -> None:
    with pytest.raises(BadInput, match=named):
        ConnectStringParser(text)
