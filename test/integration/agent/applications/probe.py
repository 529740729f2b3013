"""Prints what it has inherited as a line of JSON, and then the name of each signal. It exits with 3 after SIGWINCH.

usage: probe.py [LINES]

With LINES, a thread writes that many numbered lines to standard error, and the file `full` appears once that stream is full.
"""

import json
import os
import select
import signal
import sys
import threading
import time


def say(text):
    os.write(1, f"{text}\n".encode())


def flood(count):
    for number in range(count):
        os.write(2, f"line {number} {'x' * 1000}\n".encode())
    say("flooded")


def await_full():
    while select.select([], [2], [], 0)[1]:
        time.sleep(0.01)
    open("full", "w").close()


handled = signal.valid_signals() - {signal.SIGTERM}
signal.pthread_sigmask(signal.SIG_BLOCK, handled)
paths = [f"/proc/self/fd/{name}" for name in os.listdir("/proc/self/fd") if int(name) > 2]
own_id = str(os.getpid())
inherited = {
    "descriptors": {os.path.basename(path): os.readlink(path) for path in paths if os.path.lexists(path)},
    "blocking": [os.get_blocking(descriptor) for descriptor in range(3)],
    "env": {name: "own ID" if value == own_id else value for name, value in os.environ.items()},
    "umask": os.umask(0),
}
say(json.dumps(inherited))
if len(sys.argv) > 1:
    threading.Thread(target=flood, args=(int(sys.argv[1]),), daemon=True).start()
    threading.Thread(target=await_full, daemon=True).start()
while (received := signal.Signals(signal.sigwait(handled))) != signal.SIGWINCH:
    say(received.name)
os._exit(3)
