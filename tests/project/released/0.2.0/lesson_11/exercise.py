"""Lesson 11_services: how each exercise can be solved, and why.

`consensus-lab learn solution` shows these answers. They earn all points.
"""

from collections.abc import Mapping

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import BadVersionError, SessionExpiredError, again
from consensus_lab.zookeeper.recipes.configuration import Configuration
from consensus_lab.zookeeper.recipes.exactly_once import number
from consensus_lab.zookeeper.recipes.naming import Numbers
from consensus_lab.zookeeper.recipes.services import Instance, LoadBalancer


class Forecast(Prediction):
    """The parent counts all children that were ever created in it, with or without a number.

    A refused request creates no child. If an answer is lost, the child exists all the same. The parent stores the
    count, so the count is lost when the parent is deleted. If numbers must stay unique, never delete their parent.
    """

    def foretell(self, story: Story) -> str:
        numbers = {
            "c1 has taken two numbers, and its session has ended": 2,
            "c1 has taken one number, and created a node without a number": 2,
            "c1 has taken one number, and the answer was lost": 1,
            "c1 has created a node, and failed to create it again": 1,
            "c1 has taken one number, deleted everything, and created /ids again": 0,
        }
        return f"c2.answer = '/ids/id{numbers[story.name]:010d}'"


class OrderNumbers(Numbers):
    """Create a sequential node, and return its number.

    The server counts in the order of its transactions, so one request is enough, and two clients never get the same
    number. If an answer is lost, ask again. Then one number is never used, which does no harm.
    """

    async def next(self) -> int:
        path = await again(self.zk.create, f"{self.path}/id-", ephemeral=True, sequence=True)
        return number(path)


class LastingInstance(Instance):
    """Wait until the session has expired. Then begin a new session and register again.

    After a lost connection you do not need to register again, because the node still exists. When the session has
    expired, the node is deleted, and the old session cannot create another one. `restart` begins a new session.
    """

    async def stay_registered(self) -> None:
        while True:
            await self.register()
            try:
                while True:
                    await self.zk.state_change()
            except SessionExpiredError:
                await self.zk.restart()


class WholeConfiguration(Configuration):
    """Write the new version to a new folder. Then change the name in `self.path`, which readers follow.

    Before this last write, readers find the old version. After it, they find the new one. Both are complete. Databases
    and file systems use the same method.
    """

    async def publish(self, parts: Mapping[str, bytes]) -> None:
        folder = await again(self.zk.create, f"{self.path}/version-", sequence=True)
        for name, value in parts.items():
            await again(self.zk.create, f"{folder}/{name}", value)
        await again(self.zk.set, self.path, folder.rpartition("/")[2].encode())


class FairBalancer(LoadBalancer):
    """Write the new load only if no other client has written since you read it.

    If two clients choose the same server at the same time, one write is refused. This client reads the loads again, and
    may find that another server has a lower load now. Without the version, both would write the same number, and one
    client would not be counted.
    """

    async def take(self) -> str:
        while True:
            loads = {}
            for name in sorted(await again(self.zk.get_children, self.path)):
                loads[name] = await again(self.zk.get, f"{self.path}/{name}")
            name = min(loads, key=lambda name: int(loads[name][0]))
            data, stat = loads[name]
            try:
                await again(self.zk.set, f"{self.path}/{name}", str(int(data) + 1).encode(), stat.version)
                return name
            except BadVersionError:
                continue
