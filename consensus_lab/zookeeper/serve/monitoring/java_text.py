"""Formats numbers, dates, addresses and JSON as Java does, for output that must equal Apache's."""

import ipaddress
import json
import struct
import time
from collections.abc import Mapping


def decimal(value: int | float | str) -> str:
    """Format like ``Long.toString`` and ``Double.toString``: 3, 3.0, 1.0E-4. A string is returned unchanged."""
    if isinstance(value, int | str):
        return str(value)
    if value == 0 or 1e-3 <= abs(value) < 1e7:
        return repr(float(value))

    # Outside that range, Java uses scientific notation with the fewest digits that still identify the number.
    for digits in range(17):
        scientific = f"{value:.{digits}e}"
        if float(scientific) == value:
            break
    mantissa, _, exponent = scientific.partition("e")
    if "." not in mantissa:
        mantissa += ".0"
    return f"{mantissa}E{int(exponent)}"


def hexadecimal(value: int) -> str:
    """Format like ``Long.toHexString``, which writes a negative number as its 64 bits."""
    return f"{value & 0xFFFFFFFFFFFFFFFF:x}"


def date(milliseconds: float) -> str:
    """Format a time since the epoch like ``Date.toString``, in the time zone of this machine."""
    return time.strftime("%a %b %d %H:%M:%S %Z %Y", time.localtime(milliseconds / 1000))


def json_text(value: object, line_break: str = "\n") -> str:
    """Format JSON as Jackson's pretty printer does: each field has its own line, but the elements of a list share one.

    `line_break` is a newline, followed by the indentation of the line on which the value begins.
    """
    if isinstance(value, Mapping):
        if not value:
            return "{ }"
        inner_break = line_break + "  "
        fields = []
        for name, field in value.items():
            fields.append(f"{inner_break}{json_text(str(name))} : {json_text(field, inner_break)}")
        return "{" + ",".join(fields) + line_break + "}"
    if isinstance(value, list | tuple):
        if not value:
            return "[ ]"
        elements = [json_text(element, line_break) for element in value]
        return "[ " + ", ".join(elements) + " ]"
    return json.dumps(value, ensure_ascii=False)


def socket_address(host: str, port: int) -> str:
    """Format like ``InetSocketAddress.toString`` without a name: /127.0.0.1:2181, /[0:0:0:0:0:0:0:1]:2181."""
    host_without_zone = host.partition("%")[0]
    try:
        address = ipaddress.ip_address(host_without_zone)
    except ValueError:
        return f"/{host}:{port}"
    if address.version == 4:
        return f"/{address}:{port}"
    # Java writes all eight groups of an IPv6 address, and never shortens zeros to "::".
    groups = [f"{group:x}" for group in struct.unpack(">8H", address.packed)]
    return f"/[{':'.join(groups)}]:{port}"
