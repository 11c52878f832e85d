#!/usr/bin/env python3
"""Makes the pictures of the control room and the explorer, for README.md and the book, from real networks.

Needs Chromium, its driver, and `pip install selenium pillow`. An argument names a `tally` that is already built.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from base64 import b64decode
from collections.abc import Iterator
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path
from urllib.parse import urljoin

from PIL import Image
from selenium.webdriver import Chrome, ChromeOptions, ChromeService
from selenium.webdriver.support import expected_conditions as expect
from selenium.webdriver.support.wait import WebDriverWait

ROOT = Path(__file__).parent.parent
IMAGES = ROOT / "docs/src/images"
# README.md shows the film at half this size, so that it is sharp on all screens.
SCREEN = {"width": 1600, "height": 900, "deviceScaleFactor": 1, "mobile": False}
# Pictures a second in the film.
RATE = 8
# After this many equal pictures, nothing moves any more.
STILL = 20


class Page:
    """The control room in a browser."""

    def __init__(self, browser: Chrome, network: Path) -> None:
        self.browser = browser
        self.network = network
        self.wait = WebDriverWait(browser, 120, poll_frequency=0.01)

    def command(self, *words: str) -> str:
        """Runs `tally testnet` on the page's network, and returns its JSON."""
        tally = sys.argv[1] if sys.argv[1:] else f"{ROOT}/target/release/tally"
        return subprocess.check_output([tally, "testnet", *words, "--dir", self.network, "--json"], text=True)

    def count(self, selector: str) -> int:
        return len(self.browser.find_elements("css selector", selector))

    def read(self, words: str) -> None:
        """Waits until the sentence at the top contains these words."""
        self.wait.until(expect.text_to_be_present_in_element(("id", "sentence"), words), words)

    def press(self, *buttons: str) -> None:
        """Presses these buttons, each as soon as the page shows it."""
        for text in buttons:
            button = self.wait.until(expect.element_to_be_clickable(find_button(text)), text)
            # A real click would leave the mouse there, and the button in another colour.
            self.browser.execute_script("arguments[0].click()", button)

    def film(self, end: str) -> list[bytes]:
        """Takes pictures until the page shows the button `end` and nothing moves any more."""
        shots: list[bytes] = []

        def is_over(browser: Chrome) -> bool:
            is_end = any(button.is_displayed() for button in browser.find_elements(*find_button(end)))
            shot = browser.execute_cdp_cmd("Page.captureScreenshot", {"optimizeForSpeed": True})
            shots.append(b64decode(shot["data"]))
            return is_end and shots[-STILL:] == STILL * shots[-1:]

        self.wait.until(is_over, end)
        return shots[: 1 - STILL]


def find_button(text: str) -> tuple[str, str]:
    return "xpath", f"//*[@id='stage' or @id='foot']//button[.='{text}']"


@contextmanager
def control_room() -> Iterator[Page]:
    """Starts a network, and opens its page when there are some blocks."""
    options = ChromeOptions()
    options.add_argument("--headless=new")
    if os.geteuid() == 0:
        options.add_argument("--no-sandbox")  # it does not work for root
    # Without a path, Selenium would look for a driver on the internet.
    driver = ChromeService(shutil.which("chromedriver") or "chromedriver")
    with tempfile.TemporaryDirectory() as folder:
        program = [sys.argv[1], "testnet", "up"] if sys.argv[1:] else [f"{ROOT}/testnet/up"]
        up = [*program, "--dir", f"{folder}/net", "--json", "--until-eof"]
        with (
            subprocess.Popen(up, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as network,
            Chrome(options, driver) as browser,
        ):
            assert network.stdout
            network.stdout.readline()
            room = json.loads(Path(folder, "net/control.json").read_text())
            browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", SCREEN)
            browser.get(f"{room['web']}/#token={room['token']}")
            page = Page(browser, Path(folder, "net"))
            page.wait.until(lambda _: page.count(".cube") > 8)
            yield page


def save_still(shot: bytes, name: str) -> None:
    Image.open(BytesIO(shot)).quantize().save(IMAGES / name, optimize=True)


def save_film(name: str, *parts: tuple[list[bytes], float]) -> None:
    """Each part has its pictures, and the seconds that they last in the film."""
    images = []
    for shots, seconds in parts:
        count = round(seconds * RATE)
        images += [Image.open(BytesIO(shots[len(shots) * i // count])).convert("RGB") for i in range(count)]
    first, *rest = images
    first.save(IMAGES / name, save_all=True, append_images=rest, duration=1000 // RATE, loop=0, lossless=True, method=6)


def split() -> None:
    with control_room() as page:
        page.press("Scenes", "Split and heal", "Cut the links between them")
        save_still(page.film("To the question")[-1], "control-room.png")


def block() -> None:
    with control_room() as page:
        page.command("speed", "0")
        page.command("pay", "12.5")
        page.command("pay", "3", "--from", "bob", "--to", "alice")
        page.wait.until(lambda _: json.loads(page.command("rpc", "getmempoolinfo"))["size"] == 2)
        mined = json.loads(page.command("mine", "node-1"))

        page.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {**SCREEN, "width": 1280, "height": 660})
        page.browser.execute_cdp_cmd("Emulation.setScrollbarsHidden", {"hidden": True})
        page.browser.get(urljoin(page.browser.current_url, f"explorer/node-1/block/{mined['hash']}"))
        save_still(page.browser.get_screenshot_as_png(), "explorer-block.png")


def attack() -> bool:
    """Returns False if this makes no good film: Alice had too much or too little luck, or the pictures are too few."""
    with control_room() as page:
        page.press("Watch a 51 % attack", "Start", "Alice pays Bob")
        page.read("in secret")
        race = page.film("Bob hands over the goods")
        labels = page.browser.find_element("css selector", "#double-spend").get_attribute("textContent") or ""
        if not re.search("2 blockspublic.*[345] blockssecret", labels) or len(race) < 3 * RATE:
            return False
        save_still(race[-1], "control-room-attack.png")
        page.press("Bob hands over the goods")
        page.read("What if she shows it?")
        page.press("Alice shows her history")
        pause = page.film("Ask the nodes")
        page.press("Ask the nodes")
        page.read("payment is gone")
        result = page.film("Back to the network")
        save_film("attack.webp", (race, 4), (race[-1:], 3), (pause[-1:], 3), (result[-1:], 8))
        return True


if __name__ == "__main__":
    block()
    split()
    while not attack():
        pass
