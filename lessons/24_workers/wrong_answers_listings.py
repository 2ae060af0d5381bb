"""Known bugs of a master that trusts an old list of its workers."""

from solution import Program

from consensus_lab.grading.projects import bug


@bug("WorkersFail")
class ComparesTheNumberOfWorkers(Program):
    """keeps its list of workers while their number is the same, although one may have left and another joined"""

    known = ()

    async def watch(self, read, path, watchers):
        found = await super().watch(read, path, watchers)
        if path != "/workers":
            return found
        if len(found) != len(self.known):
            self.known = found
        return self.known
