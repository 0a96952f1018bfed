"""The pages of a run work offline, on wide and narrow screens, in a headless browser."""

import math
import os
import re
import shutil

import pytest

from tests.unit.cli.command import supcore
from tests.workflow.conftest import smoke

__all__ = ["smoke"]

pytestmark = [pytest.mark.equipment, pytest.mark.workflow]

CHROMIUM = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)


class Tab:
    """A page of the run in the browser.

    Attributes:
        page: what Playwright drives.
        errors: errors on the console, and exceptions of scripts.
        requests: addresses that were asked for, without those inside the file.
    """

    def __init__(self, context, file):
        self.page = context.new_page()
        self.errors, self.requests = [], []
        self.page.on("console", lambda message: message.type == "error" and self.errors.append(message.text))
        self.page.on("pageerror", lambda error: self.errors.append(str(error)))
        self.page.on("request", self._note)
        self.page.goto(file.as_uri())

    def _note(self, request):
        if not request.url.startswith(("data:", "blob:")):
            self.requests.append(request.url)

    def pictures(self, frame=None):
        """Natural widths of all pictures."""
        shown = "[...document.querySelectorAll('img:not(.names img)')]"
        return (frame or self.page).evaluate(f"{shown}.map((image) => image.naturalWidth)")


@pytest.fixture(scope="session")
def results(browser, smoke):
    """Results of the smoke configuration with its report; not made without a browser."""
    return smoke.folder / "results"


@pytest.fixture(scope="session")
def browser():
    playwright = pytest.importorskip("playwright.sync_api", reason="pip install -r envs/browser.lock")
    if CHROMIUM is None:
        pytest.skip("no Chromium here (apt-get install chromium)")
    sandbox = ["--no-sandbox"] if os.geteuid() == 0 else []
    with playwright.sync_playwright() as driver:
        browser = driver.chromium.launch(executable_path=CHROMIUM, args=sandbox)
        yield browser
        browser.close()


@pytest.fixture
def open_tab(browser, results):
    """Opens a page of the results, offline; ``width`` in CSS pixels, ``scheme`` light or dark."""
    contexts = []

    def opened(name, width=1280, scheme="light"):
        size = {"width": width, "height": 900}
        contexts.append(browser.new_context(viewport=size, color_scheme=scheme, offline=True))
        return Tab(contexts[-1], results / name)

    yield opened
    for context in contexts:
        context.close()


@pytest.mark.parametrize("scheme", ["light", "dark"])
@pytest.mark.parametrize("width", [1400, 390])
@pytest.mark.parametrize("name", ["index.html", "leaderboard.html"])
def test_a_page_needs_no_other_file_and_fits_the_screen(open_tab, results, tmp_path, name, width, scheme):
    tab = open_tab(name, width, scheme)
    tab.page.screenshot(path=tmp_path / f"{name}_{width}_{scheme}.png", full_page=True)
    assert tab.errors == []
    assert tab.requests == [(results / name).as_uri()]
    assert tab.page.evaluate("document.documentElement.scrollWidth") <= width
    cells = "[...document.querySelectorAll('td')].map((cell) => cell.getBoundingClientRect().right)"
    assert max(tab.page.evaluate(cells)) <= width, "no column is hidden"


@pytest.mark.parametrize("width", [1400, 390])
@pytest.mark.slow
def test_the_open_leaderboard_fits_the_screen_and_sorts_by_each_epsilon(browser, tmp_path, width):
    supcore("leaderboard", "reference_results/benchmark/open_data.json", "-o", tmp_path / "board.html")
    with browser.new_context(viewport={"width": width, "height": 900}, offline=True) as context:
        tab = Tab(context, tmp_path / "board.html")
        tab.page.screenshot(path=tmp_path / f"board_{width}.png", full_page=True)
        assert tab.page.evaluate("document.documentElement.scrollWidth") <= width
        cells = "[...document.querySelectorAll('td')].map((cell) => cell.getBoundingClientRect().right)"
        assert max(tab.page.evaluate(cells)) <= width, "no column is hidden"
        assert [pixels < 1100 for pixels in tab.pictures()] == 2 * [width < 500], "a phone gets the narrow pictures"
        for heading in ("ε = 0.005", "ε = 0.01"):
            table = tab.page.locator("table").first
            table.locator("th", has_text=heading).locator("button").click()
            texts = table.locator(f"td[data-name='{heading}']").all_inner_texts()
            errors = [math.inf if text == "–" else float(text) for text in texts]
            assert errors == sorted(errors)
            assert errors[1] < 100
        assert tab.errors == []


def test_on_a_phone_the_names_of_a_heat_map_s_rows_stay_while_it_scrolls(open_tab):
    names = open_tab("index.html", width=300).page.locator(".names").first
    before = names.bounding_box()
    scrolled = names.evaluate("(names) => { names.parentNode.scrollLeft = 1000; return names.parentNode.scrollLeft; }")
    assert scrolled > 0
    assert before["width"] > 0
    assert names.bounding_box()["x"] == before["x"]


def test_the_landing_page_shows_its_pictures(open_tab):
    widths = open_tab("index.html").pictures()
    assert len(widths) == 6
    assert min(widths) > 500


def test_every_link_of_the_landing_page_leads_to_a_file(open_tab, results):
    page = open_tab("index.html").page
    links = page.evaluate("[...document.links].map((link) => link.getAttribute('href'))")
    assert len(links) > 20
    assert [link for link in links if not (results / link).is_file()] == []


def column(page, number):
    """The first number in each cell of a column of the first leaderboard."""
    table = page.locator("table").first
    texts = table.locator(f"tbody td:nth-child({number})").all_inner_texts()
    return [float(re.search(r"[\d.]+", text)[0]) for text in texts]  # of "at least 2.3 [1.2, 4.5]", too


def test_a_click_sorts_the_leaderboard_and_a_second_one_reverses_it(open_tab):
    tab = open_tab("leaderboard.html")
    page, head = tab.page, tab.page.locator("table").first.locator("th", has_text="clean")
    worst = column(page, 3)
    assert worst == sorted(worst)
    head.locator("button").click()
    rising = column(page, 6)
    assert rising == sorted(rising)
    assert head.get_attribute("aria-sort") == "ascending"
    head.locator("button").click()
    assert column(page, 6) == rising[::-1]
    assert len(set(rising)) == 2
    assert head.get_attribute("aria-sort") == "descending"
    assert page.locator("table").first.locator("[aria-sort]").count() == 1
    assert tab.errors == []


def test_every_category_of_the_report_opens(open_tab, results, tmp_path):
    tab = open_tab("report.html")
    for category in ("Overview", "Paper", "Perturbations", "Run", "Scenes", "Training", "Transfer"):
        tab.page.get_by_text(category, exact=True).first.click()
        way_back = tab.page.get_by_text("Results", exact=True).first
        way_back.wait_for()
        tab.page.screenshot(path=tmp_path / f"report_{category}.png")
        way_back.click()
    assert tab.errors == []
    assert tab.requests == [(results / "report.html").as_uri()]
