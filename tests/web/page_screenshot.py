# SPDX-License-Identifier: Apache-2.0
"""page_screenshot.py URL FOLDER LEADER_PID PICTURE: shows a busy lock, kills the leader, and saves a screenshot."""
import os
import signal
import sys
import time
from pathlib import Path

from webdriver import Browser

url, folder, leader_pid, picture = sys.argv[1:]
browser = Browser(Path(folder))
try:
    browser.size(1360, 860)
    browser.scheme("light")
    browser.open(f"{url}/#lock=deploy%2Fproduction")
    time.sleep(10)  # The two pauses fill the lock's history.
    os.kill(int(leader_pid), signal.SIGKILL)
    time.sleep(8)
    browser.screenshot(Path(picture))
finally:
    browser.close()
