"""A protocol.toml of an earlier release may have keys that no longer mean anything."""

from typing import Any

RETIRED_KEYS = {"problems_of_edition_1"}


def without_retired_keys(table: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in table.items() if key not in RETIRED_KEYS}
