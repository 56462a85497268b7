"""Opens pages of `trireme report` in Chromium, through its DevTools pipe, as report.sh asks:

    browser.py CHROMIUM PROFILE PAGE…

Each line of PAGE.expected is a regular expression that the visible text must match. Leaves a light and a dark picture and a PDF beside each
page. Prints what is wrong, and exits with 1 then.
"""
import base64
import fcntl
import json
import os
import pathlib
import re
import sys


class Browser:
    def __init__(self, program, profile):
        (its_in, out), (into, its_out) = os.pipe(), os.pipe()
        its = [fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 10) for fd in (its_in, its_out)]
        self.pid = os.posix_spawn(program, [
            program, '--headless=new', '--no-sandbox', '--disable-gpu', '--no-first-run', '--disable-dev-shm-usage',
            '--disable-background-networking', '--no-proxy-server', '--host-resolver-rules=MAP * ~NOTFOUND', '--remote-debugging-pipe',
            '--user-data-dir=' + profile, 'about:blank'
        ], os.environ, file_actions=[(os.POSIX_SPAWN_DUP2, its[0], 3), (os.POSIX_SPAWN_DUP2, its[1], 4)])
        for fd in its_in, its_out, *its:
            os.close(fd)
        self.out, self.into, self.unread, self.events, self.session = out, into, b'', [], {}
        target = self.call('Target.createTarget', url='about:blank')
        self.session = self.call('Target.attachToTarget', flatten=True, **target)
        for domain in 'Page', 'Runtime', 'Log', 'Network':
            self.call(domain + '.enable')

    def receive(self):
        while b'\0' not in self.unread:
            self.unread += os.read(self.into, 1 << 20) or sys.exit('the browser has ended')
        message, self.unread = self.unread.split(b'\0', 1)
        message = json.loads(message)
        if message.get('method') == 'Page.javascriptDialogOpening':
            sys.exit('the page runs text from the job')
        if 'method' in message:
            self.events.append(message)
        return message

    def call(self, method, **params):
        os.write(self.out, json.dumps({'id': 1, 'method': method, 'params': params, **self.session}).encode() + b'\0')
        while 'id' not in (answer := self.receive()):
            pass
        return answer['result'] if 'result' in answer else sys.exit(f'{method}: {answer}')

    def seen(self, *methods):
        return [event['params'] for event in self.events if event['method'] in methods]

    def open(self, url):
        self.events = []
        self.call('Page.navigate', url=url)
        while not self.seen('Page.loadEventFired'):
            self.receive()

    def value(self, expression):
        return self.call('Runtime.evaluate', expression=expression, returnByValue=True)['result'].get('value')

    def press(self, key, code=0):
        for kind in 'rawKeyDown', 'keyUp':
            self.call('Input.dispatchKeyEvent', type=kind, key=key, windowsVirtualKeyCode=code)

    def look(self, width, scheme, media='screen'):
        self.call('Emulation.setDeviceMetricsOverride', width=width, height=800, deviceScaleFactor=1, mobile=False)
        self.call('Emulation.setEmulatedMedia', media=media, features=[{'name': 'prefers-color-scheme', 'value': scheme}])

    def save(self, path, method, **params):
        pathlib.Path(path).write_bytes(base64.b64decode(self.call(method, **params)['data']))

    def close(self):
        os.close(self.out)
        os.waitpid(self.pid, 0)


def contrast(browser):
    """Of the text against its background: below 0 it is darker."""
    ink, paper = (sum(map(int, re.findall(r'\d+', browser.value('getComputedStyle(document.body).' + name))[:3]))
                  for name in ('color', 'backgroundColor'))
    return ink - paper


def check_pictures(browser, stem):
    for scheme, sign in ('light', -1), ('dark', 1):
        browser.look(1200, scheme)
        yield f'{scheme} has contrast', sign * contrast(browser) > 450
        browser.save(f'{stem}-{scheme}.png', 'Page.captureScreenshot', captureBeyondViewport=True, optimizeForSpeed=True)


def check_keyboard(browser):
    stops = "[...document.querySelectorAll('button, summary, [tabindex]')].filter(e => e.checkVisibility())"
    for number in range(browser.value(stops + '.length')):
        browser.press('Tab', 9)
        yield f'Tab reaches control {number} in the order of reading', browser.value(stops + '.indexOf(document.activeElement)') == number
        yield 'the focus is visible', browser.value('getComputedStyle(document.activeElement).outlineStyle') == 'solid'
    browser.value("document.querySelector('#lanes svg').focus()")
    shown = []
    for key in '0', '+', 'ArrowRight', '0':
        browser.press(key)
        shown.append(browser.value('document.activeElement.ariaLabel'))
    if not re.search(r'to \d\d? ms', shown[0]):  # a job of a few milliseconds has nothing to zoom into
        yield f'keys zoom and move the timeline: {shown}', shown[0] == shown[3] and len(set(shown)) == 3


def check_paper(browser, stem):
    browser.look(720, 'dark', 'print')
    yield 'paper is white', contrast(browser) < -450
    yield 'tables fit on paper', browser.value("[...document.querySelectorAll('table')].every(t => t.getBoundingClientRect().right <= 720)")
    browser.save(stem + '.pdf', 'Page.printToPDF')
    yield 'paper has the folded parts', browser.value("!document.querySelector('details:not([open])')")


def check(browser, page):
    """Yields what must hold, and whether it does."""
    stem = str(page.with_suffix(''))
    browser.look(1200, 'light')
    browser.open(page.as_uri())
    print(f"{page.name}: {page.stat().st_size} bytes, open after {browser.value('performance.now()'):.0f} ms")
    yield 'it is under 5 MB', page.stat().st_size < 5e6
    text = browser.value('document.body.innerText')
    for pattern in pathlib.Path(f'{page}.expected').read_text().splitlines():
        yield f'it shows {pattern!r}', re.search(pattern, text)
    yield 'all numbers are numbers', not re.search(r'\b(NaN|undefined|Infinity)\b', text)
    for selector in '#lanes path.tasks', '#stages tbody tr', '#machines .core', '#ranks tbody tr':
        yield f'it has {selector}', browser.value(f'!!document.querySelector("{selector}")')
    yield 'each task has a colour', browser.value("[...document.querySelectorAll('path')].every(p => getComputedStyle(p).fill != 'rgb(0, 0, 0)')")
    for node in browser.call('Accessibility.getFullAXTree')['nodes']:
        role = node.get('role', {}).get('value')
        if role in ('button', 'image', 'region', 'heading', 'columnheader'):
            yield f'a screen reader has a name for each {role}', node['name']['value']
    yield from check_pictures(browser, stem)
    yield from check_keyboard(browser)
    yield from check_paper(browser, stem)
    errors = browser.seen('Runtime.exceptionThrown', 'Runtime.consoleAPICalled', 'Log.entryAdded')
    yield f'the console is empty: {errors}', not errors
    yield 'it loads nothing else', len(browser.seen('Network.requestWillBeSent')) == 1


def main(program, profile, *pages):
    browser = Browser(program, profile)
    wrong = [f'{page}: not true: {what}' for page in pages for what, holds in check(browser, pathlib.Path(page)) if not holds]
    browser.close()
    print(*wrong, sep='\n')
    sys.exit(bool(wrong))


if __name__ == '__main__':
    main(*sys.argv[1:])
