"""The `jvm_*` metrics of ZooKeeper's dashboards, with the matching values of Python.

Apache's server gets them from Prometheus' library for Java (DefaultExports). Heap here means the memory of this
process, and threads are its Python threads.
"""

from __future__ import annotations

import gc
import mmap
import platform
import sys
import threading
import time
from collections.abc import Iterable

from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from consensus_lab.zookeeper.serve.monitoring.environment import pages, peak

AREAS = ("heap", "nonheap")


class JvmMetrics(Collector):
    """Counts the runs of the garbage collector from its creation until `stop`."""

    def __init__(self) -> None:
        self._began = 0.0
        self._seconds = [0.0] * len(gc.get_stats())
        gc.callbacks.append(self._collected)

    def stop(self) -> None:
        gc.callbacks.remove(self._collected)

    def collect(self) -> Iterable[Metric]:
        """Read all metrics now."""
        used = resident_bytes()
        most = pages("SC_PHYS_PAGES")
        memory = {"used": (used, 0), "committed": (used, 0), "max": (most, -1), "init": (0, 0)}
        for what, amounts in memory.items():
            yield samples(f"jvm_memory_bytes_{what}", ("area", zip(AREAS, amounts, strict=True)))
        pools = (("python", used),)
        yield samples("jvm_memory_pool_bytes_used", ("pool", pools))
        yield samples("jvm_memory_pool_bytes_max", ("pool", (("python", most),)))
        threads = threading.enumerate()
        yield single("jvm_threads_current", len(threads))
        yield single("jvm_threads_daemon", sum(thread.daemon for thread in threads))
        yield single("jvm_classes_loaded", len(sys.modules))
        yield self._collections()
        info = Metric("jvm_info", "jvm_info", "gauge")
        runtime = {
            "version": platform.python_version(),
            "vendor": "Python Software Foundation",
            "runtime": sys.implementation.name,
        }
        info.add_sample("jvm_info", runtime, 1)
        yield info

    def _collections(self) -> Metric:
        metric = Metric("jvm_gc_collection_seconds", "jvm_gc_collection_seconds", "summary")
        for generation, (stats, seconds) in enumerate(zip(gc.get_stats(), self._seconds, strict=True)):
            labels = {"gc": f"generation {generation}"}
            metric.add_sample("jvm_gc_collection_seconds_count", labels, stats["collections"])
            metric.add_sample("jvm_gc_collection_seconds_sum", labels, seconds)
        return metric

    def _collected(self, phase: str, info: dict[str, int]) -> None:
        if phase == "start":
            self._began = time.perf_counter()
        else:
            self._seconds[info["generation"]] += time.perf_counter() - self._began


def resident_bytes() -> int:
    """The memory that this process uses now, or its peak if the system does not report the current value."""
    try:
        with open("/proc/self/statm", encoding="ascii") as file:
            return int(file.read().split()[1]) * mmap.PAGESIZE
    except OSError:
        return peak()


def single(name: str, value: float) -> Metric:
    metric = Metric(name, name, "gauge")
    metric.add_sample(name, {}, value)
    return metric


def samples(name: str, labelled: tuple[str, Iterable[tuple[str, float]]]) -> Metric:
    """Make one metric with a value for each value of a label."""
    metric = Metric(name, name, "gauge")
    label, values = labelled
    for key, value in values:
        metric.add_sample(name, {label: key}, value)
    return metric
