"""The metrics in Prometheus' format, under the names of Apache's provider.

Their type is "untyped", because today's Prometheus requires counter names that end in _total, and Apache's do not.
Needs the package prometheus-client from the extra `metrics`. (Apache: PrometheusMetricsProvider.java.)
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from prometheus_client import CollectorRegistry, ProcessCollector, generate_latest
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from consensus_lab.zookeeper.serve.monitoring.http import Request, Response
from consensus_lab.zookeeper.serve.monitoring.jvm_metrics import JvmMetrics
from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics, PercentileSummary, Summary

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"
QUANTILES = (0.5, 0.9, 0.99)
MEDIAN = QUANTILES[:1]


class MetricsCollector(Collector):
    """Reads the metrics of one server for each scrape."""

    def __init__(self, metrics: Metrics) -> None:
        self._metrics = metrics

    def collect(self) -> Iterable[Metric]:
        self._metrics.settle()
        for name, gauge in self._metrics.gauges.items():
            yield single(name, gauge(), "gauge")
        for name, gauges in self._metrics.gauge_sets.items():
            yield labelled(name, gauges())
        for counter in self._metrics.counters.values():
            for name, value in counter.values():
                yield single(name, value, "unknown")
        for summary in self._metrics.summaries.values():
            yield summarized(summary)


def single(name: str, value: float, kind: str) -> Metric:
    """One number."""
    metric = Metric(name, name, kind)
    metric.add_sample(name, {}, value)
    return metric


def labelled(name: str, values: Mapping[str, float]) -> Metric:
    """A metric with one number per key."""
    metric = Metric(name, name, "gauge")
    for key, value in values.items():
        metric.add_sample(name, {"key": key}, value)
    return metric


def summarized(summary: Summary) -> Metric:
    """A summary as its median, or more quantiles, with count and sum."""
    metric = Metric(summary.name, summary.name, "summary")
    for part in QUANTILES if isinstance(summary, PercentileSummary) else MEDIAN:
        metric.add_sample(summary.name, {"quantile": str(part)}, summary.quantile(part))
    metric.add_sample(f"{summary.name}_count", {}, summary.count)
    metric.add_sample(f"{summary.name}_sum", {}, summary.total)
    return metric


class MetricsPage:
    """Answers /metrics. `of_process` adds metrics of the process: process_* and jvm_*."""

    def __init__(self, metrics: Metrics, *, of_process: bool = True) -> None:
        self._registry = CollectorRegistry()
        self._jvm: JvmMetrics | None = None
        self._registry.register(MetricsCollector(metrics))
        if of_process:
            ProcessCollector(registry=self._registry)
            self._jvm = JvmMetrics()
            self._registry.register(self._jvm)

    def stop(self) -> None:
        """Stop measuring."""
        if self._jvm is not None:
            self._jvm.stop()

    async def handle(self, request: Request) -> Response:
        if request.path != "/metrics":
            return Response(b"there is only /metrics here\n", status=404)
        return Response(generate_latest(self._registry), CONTENT_TYPE)
