"""A plugin for pytest that prints each failure as soon as it happens.

pytest itself explains failures only after the last test, which in CI is up to an hour later.
"""

import pytest


def pytest_configure(config: pytest.Config) -> None:
    if not hasattr(config, "workerinput"):  # The workers of xdist send their reports to the main process.
        config.pluginmanager.register(EarlyFailures(config))


class EarlyFailures:
    def __init__(self, config: pytest.Config) -> None:
        self.config = config

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport | pytest.CollectReport) -> None:
        if not report.failed:
            return
        terminal = self.config.get_terminal_writer()
        terminal.line()
        terminal.line(f"== FAILED in {report.when}: {report.nodeid}", red=True)
        terminal.line(report.longreprtext)
        terminal.flush()

    pytest_collectreport = pytest_runtest_logreport
