"""What a person sees who looks at a job on a terminal: watch.sh calls it as

    watch.py TRIREME DIR STEP

with a job in DIR that waits at a gate; `open DIR.gate` lets it go on. Exits with 0 when all is as it should be.
"""
import fcntl
import os
import pty
import re
import select
import signal
import struct
import sys
import termios
import time

SECONDS = 120  # a step that takes longer waits for what never comes
END = time.monotonic() + SECONDS


class Terminal:
    """Runs a command on a terminal of its own, and keeps what that shows."""

    def __init__(self, columns, rows, command, **variables):
        self.seen, self.text, self.row, self.column, self.columns = b'', [''], 0, 0, columns
        self.rows = rows
        self.rest = b''  # a code that has not come whole
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            self.fd = 0
            self.resize(columns, rows)
            os.environ.update({'TERM': 'xterm', **variables})
            os.execv(command[0], command)

    def resize(self, columns, rows):
        self.columns, self.rows = columns, rows
        fcntl.ioctl(self.fd, termios.TIOCSWINSZ, struct.pack('HHHH', rows, columns, 0, 0))

    def put(self, token):
        if token == b'\r':
            self.column = 0
        elif token == b'\n':
            self.row += 1
            self.text += [''] * (self.row + 1 - len(self.text))
        elif token == b'\033[H':
            self.row = self.column = 0
            self.text = self.text[:self.rows]
        elif token == b'\033[K':
            expect('the last character of a full line is erased', self.column != self.columns)
            self.text[self.row] = self.text[self.row][:self.column]
        elif token == b'\033[J':
            self.text = self.text[:self.row] + [self.text[self.row][:self.column]]
        elif not token.startswith(b'\033'):
            text = token.decode(errors='replace')
            line = self.text[self.row][:self.column].ljust(self.column)
            self.text[self.row] = line + text
            self.column += len(text)

    def read(self):
        """False: the command has ended."""
        ready, _, _ = select.select([self.fd], [], [], max(0, END - time.monotonic()))
        if not ready or time.monotonic() > END:
            sys.exit('it never comes; the terminal shows:\n' + '\n'.join(self.text))
        try:
            got = os.read(self.fd, 65536)
        except OSError:
            got = b''
        self.seen += got
        if not got:
            return False
        got = self.rest + got
        self.rest = re.search(rb'(\033(\[[?0-9]*)?)?$', got)[0]
        for token in re.findall(rb'\r|\n|\033\[[?0-9]*[A-Za-z]|[^\r\n\033]+', got[:len(got) - len(self.rest)]):
            self.put(token)
        return True

    def until(self, pattern):
        """Waits until the terminal shows it."""
        while not re.search(pattern, '\n'.join(self.text)):
            if not self.read():
                sys.exit(f'it ended without {pattern!r}: {self.seen[-2000:]!r}')

    def fits(self):
        for line in self.text:
            if len(line) > self.columns:
                sys.exit(f'more than {self.columns} columns: {line!r}')

    def end(self):
        while self.read():
            pass
        return os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])


def expect(what, is_so):
    if not is_so:
        sys.exit(what)


def is_restored(terminal):
    """The cursor is back, and so is what was there before."""
    last = {mode: switch for mode, switch in re.findall(rb'\033\[\?(\d+)([hl])', terminal.seen)}
    return last == {b'1049': b'l', b'25': b'h', b'7': b'h'}


def narrow(watch, _):
    terminal = Terminal(40, 24, watch)
    terminal.until(r'mapping \d+%[^$]*written ')
    terminal.fits()
    expect('the screen is too high', len(terminal.text) <= 24)
    terminal.resize(200, 24)
    terminal.until('.{41}')  # a line that went on below does so no more
    terminal.resize(10, 5)
    while len(terminal.text) != 5 or max(map(len, terminal.text)) > 10:
        terminal.read()
    os.write(terminal.fd, b'\003')
    expect('Ctrl-C does not end it', terminal.end() == -signal.SIGINT)
    expect('the terminal is not as it was', is_restored(terminal))


def explains(watch, _):
    terminal = Terminal(80, 24, watch)
    terminal.until(r'- Rank 1 \(far\) was lost')
    os.write(terminal.fd, b'\003')
    terminal.end()


def dumb(watch, directory):
    terminal = Terminal(80, 24, watch, TERM='dumb')
    terminal.until('mapping')
    open(directory + '.gate', 'w').close()
    expect('another exit status', terminal.end() == 0)
    expect('there are escape codes', b'\033' not in terminal.seen)


def ends(watch, directory):
    terminal = Terminal(80, 24, watch)
    terminal.until('mapping')
    open(directory + '.gate', 'w').close()
    expect('another exit status', terminal.end() == 0)
    expect('the terminal is not as it was', is_restored(terminal))
    expect('the end is not said', b'done, exit status 0' in terminal.seen.split(b'\033[?1049l')[1])


def run(command, directory):
    """The progress line of the job itself, which goes on when it has been seen."""
    terminal = Terminal(40, 24, command)
    terminal.until('(?m)^mapping \\d+%')
    terminal.fits()
    open(directory + '.gate', 'w').close()
    expect('another exit status', terminal.end() == 0)
    expect('the line is still there', not re.search('(?m)^mapping', '\n'.join(terminal.text)))


trireme, directory, step = sys.argv[1:4]
globals()[step](sys.argv[4:] or [trireme, 'status', '--watch', directory], directory)
