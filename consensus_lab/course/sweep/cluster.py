"""Runs a sweep on a Dask cluster (extra ``cluster``), on this machine or elsewhere.

A Dask scheduler runs any code that reaches it. So a cluster that is started here listens on loopback only, and a
scheduler on another machine is used over TLS only. If a worker dies, the scheduler gives its batches to other
workers. It gives a batch up when that batch has killed three workers.

Dask is imported only when it is needed. It has no type annotations, so its objects are `Any` here.
"""

import importlib
import importlib.util
import ipaddress
from collections.abc import Iterable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from itertools import islice
from typing import Any
from urllib.parse import urlsplit

from consensus_lab.course.sweep.engines import BATCHES_PER_WORKER, TRIES, safe_import_path
from consensus_lab.course.sweep.kinds import perform
from consensus_lab.course.sweep.work import Batch, BatchResult, Done, Lost, Tally, Work
from consensus_lab.installation import install_command
from consensus_lab.language.bad_input import BadInput

LOOPBACK = "127.0.0.1"
PATIENCE = 5  # seconds to wait for the answer of a scheduler
FIRST_WORKER_TIMEOUT = 30  # seconds to wait for the first worker


@dataclass(frozen=True)
class Certificates:
    """Paths of PEM files: the certificate authority, and our own certificate with its key. The names are Dask's."""

    tls_ca_file: str
    tls_client_cert: str
    tls_client_key: str


@dataclass(frozen=True)
class Cluster:
    """An engine that uses an existing scheduler, or starts a cluster on loopback. Raises BadInput if that is unsafe."""

    scheduler: str = ""  # the address of an existing scheduler; empty to start a new cluster
    workers: int | None = None  # the number of workers in a new cluster
    certificates: Certificates | None = None

    def __post_init__(self) -> None:
        if importlib.util.find_spec("distributed") is None:
            raise BadInput(f"a cluster needs Dask: {install_command('cluster')}")
        if self.certificates and not self.scheduler.startswith("tls://"):
            raise BadInput(f"certificates need a scheduler at tls://HOST:PORT, not {self.scheduler}")
        if self.scheduler and not self.certificates and not is_loopback(self.scheduler):
            raise BadInput(
                f"{self.scheduler} is another machine, and a scheduler runs any code that reaches it: "
                "use TLS (tls://HOST:PORT with --tls-ca, --tls-cert and --tls-key), or a tunnel to 127.0.0.1"
            )

    def __str__(self) -> str:
        return f"the scheduler {self.scheduler}" if self.scheduler else "a cluster on this machine"

    def map_batches(self, work: Work, batches: Iterable[Batch]) -> Iterator[BatchResult]:
        """Keep a few batches for each worker at the scheduler, and yield their results as they arrive."""
        distributed = importlib.import_module("distributed")
        waiting = iter(batches)
        in_flight: dict[str, Batch] = {}  # by the key of the batch's future
        with ExitStack() as cleanup:
            client = self._connect(distributed, cleanup)
            completed_futures = distributed.as_completed(loop=client.loop)
            while True:
                # Workers may join and leave, so count them again each time.
                worker_threads = max(1, sum(client.nthreads().values()))
                room = max(0, BATCHES_PER_WORKER * worker_threads - len(in_flight))
                for batch in islice(waiting, room):
                    # Without `pure=False`, Dask would merge two batches that have equal items.
                    future = client.submit(perform, work.kind, work.common, list(batch.items), pure=False)
                    in_flight[future.key] = batch
                    completed_futures.add(future)
                if not in_flight:
                    return

                future = next(completed_futures)  # this waits until a batch is finished
                batch = in_flight.pop(future.key)
                try:
                    yield Done(batch, Tally.of_json(future.result()))
                except distributed.KilledWorker:
                    yield Lost(batch, "it killed several workers")

    def _connect(self, distributed: Any, cleanup: ExitStack) -> Any:
        """Return a Dask client whose scheduler has a worker. `cleanup` will close all that is opened here."""
        dask = importlib.import_module("dask")
        cleanup.enter_context(dask.config.set({"distributed.scheduler.allowed-failures": TRIES - 1}))
        scheduler = self.scheduler
        if not scheduler:
            cleanup.enter_context(safe_import_path())
            local_cluster = distributed.LocalCluster(
                n_workers=self.workers, threads_per_worker=1, processes=True, host=LOOPBACK, dashboard_address=None
            )
            scheduler = cleanup.enter_context(local_cluster)  # a client accepts a cluster in place of an address
        try:
            security = None
            if self.certificates:
                security = distributed.Security(**vars(self.certificates), require_encryption=True)
            client = distributed.Client(scheduler, security=security, timeout=PATIENCE, set_as_default=False)
            cleanup.enter_context(client)
            client.wait_for_workers(1, timeout=FIRST_WORKER_TIMEOUT)
        except (OSError, TimeoutError, ValueError) as error:
            reason = str(error) or "no answer"
            raise BadInput(f"{self} cannot be used: {reason}") from None
        return client


def is_loopback(address: str) -> bool:
    """Whether this address is on this machine. Host names are not looked up, so only ``localhost`` counts."""
    url = address if "://" in address else f"tcp://{address}"
    host = urlsplit(url).hostname or ""
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:  # the host is a name and not an IP address
        return host == "localhost"
