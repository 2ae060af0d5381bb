"""`decode` relies on `json.detect_encoding`, which Python does not document, so these tests pin down what it does."""

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.decoding import decode, decode_file

MARK = "\N{BYTE ORDER MARK}"


@pytest.mark.parametrize("text", ["", "1", "张伟,Ayşe 🙂\r\n", "name\nJosé\n"])
@pytest.mark.parametrize(
    ("mark", "encoding"), [("", "utf-8"), (MARK, "utf-8"), (MARK, "utf-16-le"), (MARK, "utf-16-be")]
)
def test_utf8_and_utf16_are_read_without_their_mark(text, mark, encoding):
    assert decode((mark + text).encode(encoding)) == text


@pytest.mark.parametrize(("name", "encoding"), [("张伟", "gbk"), ("José", "cp1252"), ("Ayşe", "cp1254")])
def test_no_other_encoding_is_guessed(name, encoding):
    with pytest.raises(UnicodeDecodeError):
        decode(name.encode(encoding))


def test_a_caller_may_have_stray_bytes_escaped():
    assert decode(b"caf\xe9", "backslashreplace") == r"caf\xe9"


@pytest.mark.parametrize(
    "data",
    [
        b"a\nb\n\xe9\n",
        b"a\r\nb\r\n\xe9\r\n",
        b"a\rb\r\xe9\r",
        f"{MARK}a\nb\n".encode() + b"\xe9",
        f"{MARK}上\n上\n\ud800x".encode("utf-16-le", "surrogatepass"),  # one byte of 上 is that of a line end
        f"{MARK}上\n上\nx".encode("utf-16-be")[:-1],
    ],
)
def test_the_message_has_the_line_and_the_cure(data):
    with pytest.raises(BadInput, match=r"a\.txt: line 3 .*; save the file with the UTF-8 encoding"):
        decode_file(data, "a.txt")
