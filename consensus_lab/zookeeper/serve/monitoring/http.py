"""A minimal HTTP/1.1 server for operators' tools: one request per connection, answered by a handler.

The handler decides what a path means. A request that is too long, too slow or invalid ends only its own connection.
"""

import asyncio
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager, closing
from dataclasses import dataclass, field, replace
from functools import partial
from http import HTTPStatus
from urllib.parse import parse_qsl, unquote, urlsplit

from consensus_lab.zookeeper.serve.configuration.listening import Hosts
from consensus_lab.zookeeper.serve.security.tls import open_port

BACKLOG = 100
MAX_HEAD_SIZE = 16 * 1024  # bytes of the request line and the headers
TIMEOUT = 30.0  # seconds for a client to send the head of a request, and again to read the response
BODY_TIMEOUT = 600.0  # seconds for a client to send a body, which may be a whole snapshot


@dataclass(frozen=True, slots=True)
class Request:
    """A request. Header names are in lower case; the body is received only when the handler reads it."""

    method: str
    path: str
    query: Mapping[str, str]
    headers: Mapping[str, str]
    address: str  # the client's
    read_body: Callable[[], Awaitable[bytes]]


@dataclass(frozen=True, slots=True)
class Response:
    """The answer to a request."""

    body: bytes
    content_type: str = "text/plain;charset=utf-8"
    status: int = 200
    headers: Mapping[str, str] = field(default_factory=dict)


Handler = Callable[[Request], Awaitable[Response]]


@asynccontextmanager
async def serve_http(
    key: str,
    handler: Handler,
    address: tuple[Hosts, int],
    tls: ssl.SSLContext | None = None,
    plain: bool = False,
    max_body_size: int = 0,
) -> AsyncIterator[int]:
    """Serve HTTP until the end of the `async with` block, which receives the number of the port.

    With `tls` this serves HTTPS instead, and with both `tls` and `plain` it serves both. Raises ListenError, whose
    message names `key`, the port's setting in zoo.cfg.
    """

    def new_connection() -> asyncio.Protocol:
        reader = asyncio.StreamReader(limit=MAX_HEAD_SIZE)
        return asyncio.StreamReaderProtocol(reader, partial(_serve_connection, handler, max_body_size))

    server = await open_port(key, new_connection, address, BACKLOG, tls, plain=plain)
    with closing(server):
        bound_port = server.sockets[0].getsockname()[1]
        yield bound_port


async def _serve_connection(
    handler: Handler, max_body_size: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
) -> None:
    """Answer one request, and close the connection."""
    try:
        client_address = writer.get_extra_info("peername")[0]
        async with asyncio.timeout(TIMEOUT):
            request = await _read_request(reader, client_address, max_body_size)
        if request.method == "HEAD":  # the same as GET, but without the body of the response
            response = await handler(replace(request, method="GET"))
            data = _encode_head(response)
        else:
            response = await handler(request)
            data = _encode_head(response) + response.body
        async with asyncio.timeout(TIMEOUT):
            writer.write(data)
            await writer.drain()
    except OSError, EOFError, asyncio.LimitOverrunError:
        pass  # the connection is closed without a response
    finally:
        writer.close()


async def _read_request(reader: asyncio.StreamReader, client_address: str, max_body_size: int) -> Request:
    """Read the request line and the headers, but not yet the body. Raises ConnectionError if they are invalid."""
    head = await reader.readuntil(b"\r\n\r\n")
    request_line, *header_lines = head.decode("latin-1").split("\r\n")
    words = request_line.split(" ")
    if len(words) != 3 or not words[2].startswith("HTTP/1."):
        raise ConnectionError("the request line is not HTTP/1")
    method, target, _version = words

    headers = {}
    for line in header_lines:
        if line:
            name, _, value = line.partition(":")
            headers[name.strip().lower()] = value.strip()
    length = headers.get("content-length", "0")
    if not length.isdecimal() or int(length) > max_body_size:
        raise ConnectionError(f"the body has {length} bytes; at most {max_body_size} are allowed")

    async def read_body() -> bytes:
        async with asyncio.timeout(BODY_TIMEOUT):
            return await reader.readexactly(int(length))

    url = urlsplit(target)
    parameters = parse_qsl(url.query, keep_blank_values=True)
    query = dict(reversed(parameters))  # if a name is repeated, its first value counts
    return Request(method, unquote(url.path), query, headers, client_address, read_body)


def _encode_head(response: Response) -> bytes:
    """Encode the status line and the headers of a response."""
    headers = {
        "Content-Type": response.content_type,
        "Content-Length": str(len(response.body)),
        "Connection": "close",
        **response.headers,
    }
    lines = [f"HTTP/1.1 {response.status} {HTTPStatus(response.status).phrase}"]
    for name, value in headers.items():
        lines.append(f"{name}: {value}")
    return "\r\n".join(lines).encode("latin-1") + b"\r\n\r\n"
