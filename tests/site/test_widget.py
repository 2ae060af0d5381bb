"""A widget in the browser shows the run of the position that the reader chose."""

import pytest
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.ui import WebDriverWait

from consensus_lab.language.catalogue import speaking
from consensus_lab.zookeeper.teaching.widgets.sessions import outage
from tests.patience import PATIENCE
from tests.site.conftest import look

pytestmark = pytest.mark.long


@pytest.mark.parametrize(("language", "folder", "width"), [("en", "", 1280), ("zh", "zh/", 390)])
@pytest.mark.soak(in_ci=["zh-zh/-390"], covering="a translated widget on a phone")
def test_the_controls_pick_the_run(browser, address, language, folder, width):
    look(browser, width=width)
    browser.get(f"{address}{folder}sessions.html#dial-outage")
    figure = browser.find_element(By.ID, "dial-outage")
    browser.execute_script("arguments[0].scrollIntoView({block: 'center'})", figure)
    WebDriverWait(browser, PATIENCE).until(lambda _: figure.find_elements(By.CSS_SELECTOR, ".widget-board svg"))
    height = figure.size["height"]
    for control in figure.find_elements(By.CSS_SELECTOR, ".widget-control"):
        last = control.find_elements(By.TAG_NAME, "input")[-1]
        last.send_keys(Keys.END if last.get_attribute("type") == "range" else Keys.SPACE)
    with speaking(language):
        wanted = outage.show(**{control.name: list(control.values)[-1] for control in outage.controls()}).sentence
    shown = "return arguments[0].querySelector('.widget-sentences p:not([style*=hidden])').textContent"
    assert browser.execute_script(shown, figure) == wanted
    assert figure.find_element(By.CSS_SELECTOR, ".widget-board svg").get_attribute("aria-label") == wanted
    assert figure.size["height"] == height


@pytest.mark.parametrize(("touched", "says"), [(False, "timeout"), (True, "success")])
def test_scrolling_on_shows_the_point_unless_the_reader_has_touched_a_control(browser, address, touched, says):
    browser.get(f"{address}distribution.html")
    figure = browser.find_element(By.ID, "dial-one-call")
    browser.execute_script("arguments[0].scrollIntoView({block: 'end'})", figure)
    WebDriverWait(browser, PATIENCE).until(lambda _: figure.find_elements(By.CSS_SELECTOR, ".widget-board svg"))
    if touched:
        figure.find_element(By.TAG_NAME, "input").send_keys(Keys.SPACE)
    scroll = "scrollBy(0, 60); requestAnimationFrame(() => arguments[1](arguments[0].getBoundingClientRect().top))"
    while browser.execute_async_script(scroll, figure) > 0:
        pass
    assert says in figure.find_element(By.CSS_SELECTOR, ".widget-board svg").get_attribute("aria-label")
