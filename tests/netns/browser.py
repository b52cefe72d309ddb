# SPDX-License-Identifier: Apache-2.0
"""Chromium without a window, and what it did: every request, and everything in its console. It is
the one that WEFT_BROWSER names, else the first on PATH."""
import contextlib
import json
import os
import shutil
import sys
import tempfile

try:
    from selenium import webdriver
except ImportError:  # this Python is none of Debian's, whose packages it can use all the same
    sys.path.append("/usr/lib/python3/dist-packages")
    from selenium import webdriver
from selenium.webdriver.chrome.service import Service

# It asks nobody anything but for the page.
QUIET = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--disable-extensions",
         "--disable-dev-shm-usage", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")


class Browser:
    def __init__(self, driver):
        self.driver = driver
        self.requests = []

    def look(self, url, width=1366, height=850, dark=False):
        """Opens a page as on such a screen."""
        self.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600})
        self.driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [
            {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}]})
        self.driver.get("about:blank")  # else another fragment would not load it again
        self.driver.get(url)

    def run(self, script):
        return self.driver.execute_script(f"return {script}")

    def keys(self, *keys):
        for key in keys:
            self.driver.switch_to.active_element.send_keys(key)

    def save(self, path):
        self.driver.save_screenshot(path)

    def console(self):
        return [entry["message"] for entry in self.driver.get_log("browser")]

    def asked(self):
        """The address of every request so far, but for those within the browser."""
        for entry in self.driver.get_log("performance"):
            event = json.loads(entry["message"])["message"]
            if event["method"] == "Network.requestWillBeSent":
                self.requests.append(event["params"]["request"]["url"])
        return [url for url in self.requests if not url.startswith(("data:", "about:", "chrome:"))]


def program(setting, *names):
    """Whoever has no browser has not tested the page: that is a failure."""
    found = os.environ.get(setting) or next(filter(None, map(shutil.which, names)), None)
    if not found:
        raise FileNotFoundError(f"no {names[0]} on PATH: run scripts/install-deps browser")
    return found


@contextlib.contextmanager
def browser():
    options = webdriver.ChromeOptions()
    for argument in QUIET + (("--no-sandbox",) if os.geteuid() == 0 else ()):
        options.add_argument(argument)
    options.set_capability("goog:loggingPrefs", {"browser": "ALL", "performance": "ALL"})
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        options.add_argument(f"--user-data-dir={profile}")
        options.binary_location = program("WEFT_BROWSER", "chromium", "chromium-headless-shell")
        driver = webdriver.Chrome(
            service=Service(program("WEFT_BROWSER_DRIVER", "chromedriver")), options=options)
        try:
            yield Browser(driver)
        finally:
            driver.quit()
