"""Moves of a publisher that no story makes."""

from collections.abc import Mapping

from consensus_lab.zookeeper.client import again
from consensus_lab.zookeeper.recipes.configuration import Configuration


class OverwritesInPlace(Configuration):
    """Leaves its new folder unused, and changes the parts of the current version in one transaction."""

    async def publish(self, parts: Mapping[str, bytes]) -> None:
        await again(self.zk.create, f"{self.path}/version-", sequence=True)
        current, _ = await again(self.zk.get, self.path)
        writes = self.zk.transaction()
        for name, value in parts.items():
            writes.set_data(f"{self.path}/{current.decode()}/{name}", value)
        await writes.commit()
