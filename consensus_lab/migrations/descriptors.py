"""A protocol.toml of an earlier release may have keys that no longer mean anything."""

from typing import Any

RETIRED_KEYS = {"problems_of_edition_1"}
RETIRED_KEYS_OF_ALARM = {"by_disks", "need_disks"}


def without_retired_keys(table: dict[str, Any]) -> dict[str, Any]:
    kept = {key: value for key, value in table.items() if key not in RETIRED_KEYS}
    if isinstance(kept.get("alarm"), dict):
        kept["alarm"] = {key: value for key, value in kept["alarm"].items() if key not in RETIRED_KEYS_OF_ALARM}
    return kept
