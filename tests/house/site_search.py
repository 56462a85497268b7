"""Asks the built site a new user's questions in Chromium, from local files: site_search.py SITE [QUESTION…]

One of the first three hits must lead to a section that answers. For questions of your own, it prints the hits.
"""
import shutil
import sys
import tempfile
import time
from pathlib import Path

from browser import Browser

ANSWERS = {
    "submit a batch script with mpirun": "on-a-cluster.html#submit-a-batch-script",
    "resume after the time limit": "on-a-cluster.html#resume-after-the-time-limit-or-scancel",
    "how much memory can my kernel use": "cluster/resources.html#memory",
    "checkpoint a long simulation": "kernels/costly.html#a-task-that-saves-itself",
    "my library writes fort.7": "kernels/existing-code.html",
    "link BLAS": "cluster/resources.html#blas-and-openmp",
    "what happens when a rank dies": "cluster/failures.html",  # its first table, and a section
}
WAIT_SECONDS = 120
# A hit is a page with its best sections. Its other sections are folded away.
HITS = """[...document.querySelectorAll('.md-search-result__item')].slice(0, 3)
    .map(hit => [...hit.querySelectorAll(':scope > a')].slice(0, 2).pop().href)"""


def hits(browser, site, question):
    browser.open(f"{site}index.html")
    browser.value("document.querySelector('.md-search__input').focus()")
    browser.call("Input.insertText", text=question)
    end = time.monotonic() + WAIT_SECONDS
    while "matching" not in browser.value("document.querySelector('.md-search-result__meta').textContent"):
        assert time.monotonic() < end, "the search does not answer"
        browser.press("Shift")
        time.sleep(0.1)
    for sent in browser.seen("Network.requestWillBeSent"):
        assert not sent["request"]["url"].startswith("http"), f"the site needs {sent['request']['url']}"
    return [hit.removeprefix(site) for hit in browser.value(HITS)]


def main(site, *questions):
    unanswered = []
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as profile:
        browser = Browser(shutil.which("chromium"), profile)
        browser.look(1300, "light")
        for question in questions or ANSWERS:
            found = hits(browser, Path(site).resolve().as_uri() + "/", question)
            print(question, *found, sep="\n  ")
            if question in ANSWERS and not any(hit.startswith(ANSWERS[question]) for hit in found):
                unanswered.append(question)
        browser.close()
    assert not unanswered, unanswered


main(*sys.argv[1:])
