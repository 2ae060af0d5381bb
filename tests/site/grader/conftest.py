import pytest

from tests.site.grader.tab import bare_site, tab_on


@pytest.fixture(scope="session")
def bare(tmp_path_factory):
    return bare_site(tmp_path_factory.mktemp("bare"))


@pytest.fixture(scope="session")
def tab(bare):
    """One for all tests here, because the first start of Python in a browser costs ten seconds."""
    with tab_on(bare) as opened:
        yield opened
