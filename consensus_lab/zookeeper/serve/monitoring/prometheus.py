"""The metrics in Prometheus' format, under the names of Apache's provider.

Their type is "untyped", because today's Prometheus requires counter names that end in _total, and Apache's do not.
Needs the package prometheus-client from the extra `metrics`. (Apache: PrometheusMetricsProvider.java.)
"""

import gc
import platform
import sys
import threading
import time
from collections.abc import Iterable, Mapping

import psutil
from prometheus_client import CollectorRegistry, ProcessCollector, generate_latest
from prometheus_client.metrics_core import GaugeMetricFamily, Metric, SummaryMetricFamily, UnknownMetricFamily
from prometheus_client.registry import Collector

from consensus_lab.zookeeper.serve.monitoring.http import Request, Response
from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics, Summary

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"
QUANTILES = (0.5, 0.9, 0.99)
MEDIAN_ONLY = (0.5,)


class MetricsPage(Collector):
    """Answers /metrics with the metrics of one server. `of_process` adds those of the process: process_* and jvm_*."""

    def __init__(self, metrics: Metrics, *, of_process: bool = True) -> None:
        self._metrics = metrics
        self._registry = CollectorRegistry()
        self._registry.register(self)
        self._jvm_metrics: JvmMetrics | None = None
        if of_process:
            ProcessCollector(registry=self._registry)  # it registers itself
            self._jvm_metrics = JvmMetrics()
            self._registry.register(self._jvm_metrics)

    def stop(self) -> None:
        """Stop measuring the process."""
        if self._jvm_metrics is not None:
            self._jvm_metrics.stop()

    async def handle(self, request: Request) -> Response:
        if request.path != "/metrics":
            return Response(b"there is only /metrics here\n", status=404)
        return Response(generate_latest(self._registry), CONTENT_TYPE)

    def collect(self) -> Iterable[Metric]:
        """Yield the server's metrics. Prometheus' library calls this for each request."""
        self._metrics.settle()  # brings the lazily counted metrics up to date
        for name, read_gauge in self._metrics.gauges.items():
            yield GaugeMetricFamily(name, documentation=name, value=read_gauge())
        for name, read_gauge_set in self._metrics.gauge_sets.items():
            yield _labeled_gauge(name, "key", read_gauge_set())
        for counter in self._metrics.counters.values():
            for name, value in counter.values():
                yield UnknownMetricFamily(name, documentation=name, value=value)
        for summary in self._metrics.summaries.values():
            yield _summary_metric(summary)


def _labeled_gauge(name: str, label: str, values: Mapping[str, float]) -> Metric:
    """Return a gauge that has one number for each value of a label."""
    metric = Metric(name, documentation=name, typ="gauge")
    for label_value, number in values.items():
        metric.add_sample(name, {label: label_value}, number)
    return metric


def _summary_metric(summary: Summary) -> Metric:
    """Convert a summary to Prometheus' kind of summary, which has quantiles, a count and a sum."""
    metric = Metric(summary.name, documentation=summary.name, typ="summary")
    fractions = QUANTILES if summary.has_percentiles else MEDIAN_ONLY
    for fraction in fractions:
        metric.add_sample(summary.name, {"quantile": str(fraction)}, summary.quantile(fraction))
    metric.add_sample(f"{summary.name}_count", {}, summary.count)
    metric.add_sample(f"{summary.name}_sum", {}, summary.total)
    return metric


# -- the `jvm_*` metrics of ZooKeeper's dashboards ---------------------------------------------------------------------
# They get the matching values of Python: heap means the memory of this process, and threads are its Python threads.
# Apache's server gets them from Prometheus' library for Java (DefaultExports).


class JvmMetrics(Collector):
    """Reports this process under the names of a JVM's metrics. It times the garbage collector until `stop`."""

    def __init__(self) -> None:
        self._gc_began = 0.0
        self._gc_seconds = [0.0 for _ in gc.get_stats()]  # for each generation
        gc.callbacks.append(self._on_gc)

    def stop(self) -> None:
        gc.callbacks.remove(self._on_gc)

    def collect(self) -> Iterable[Metric]:
        """Yield this process's memory, threads, modules and garbage collections, under the names of a JVM's metrics."""
        used = psutil.Process().memory_info().rss
        physical = psutil.virtual_memory().total
        yield _labeled_gauge("jvm_memory_bytes_used", "area", {"heap": used, "nonheap": 0})
        yield _labeled_gauge("jvm_memory_bytes_committed", "area", {"heap": used, "nonheap": 0})
        yield _labeled_gauge("jvm_memory_bytes_max", "area", {"heap": physical, "nonheap": -1})
        yield _labeled_gauge("jvm_memory_bytes_init", "area", {"heap": 0, "nonheap": 0})
        yield _labeled_gauge("jvm_memory_pool_bytes_used", "pool", {"python": used})
        yield _labeled_gauge("jvm_memory_pool_bytes_max", "pool", {"python": physical})

        threads = threading.enumerate()
        counts = {
            "jvm_threads_current": len(threads),
            "jvm_threads_daemon": sum(thread.daemon for thread in threads),
            "jvm_classes_loaded": len(sys.modules),
        }
        for name, count in counts.items():
            yield GaugeMetricFamily(name, documentation=name, value=count)

        # ZooKeeper's dashboards expect the names of a JVM's metrics, so we report Python's values under them.
        gc_name = "jvm_gc_collection_seconds"
        gc_runs = SummaryMetricFamily(gc_name, documentation=gc_name, labels=["gc"])
        for generation, gc_stats in enumerate(gc.get_stats()):
            gc_runs.add_metric([f"generation {generation}"], gc_stats["collections"], self._gc_seconds[generation])
        yield gc_runs

        info = GaugeMetricFamily("jvm_info", documentation="jvm_info", labels=["version", "vendor", "runtime"])
        info.add_metric([platform.python_version(), "Python Software Foundation", sys.implementation.name], 1)
        yield info

    def _on_gc(self, phase: str, info: dict[str, int]) -> None:
        """Time a garbage collection. Python calls this at its start and at its end."""
        if phase == "start":
            self._gc_began = time.perf_counter()
        else:
            self._gc_seconds[info["generation"]] += time.perf_counter() - self._gc_began
