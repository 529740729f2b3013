"""A server that reads its environment, and appends what happens to it to a file.

usage: restarting.py NAME PORT RECORDS
"""

import json
import os
import signal
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

name, port, records = sys.argv[1:4]
env = dict(os.environ)


def record(event, **fields):
    line = json.dumps({"name": name, "event": event, "pid": os.getpid(), "env": env, **fields})
    descriptor = os.open(records, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    os.write(descriptor, f"{line}\n".encode())
    os.close(descriptor)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        is_worn = time.monotonic() - up_time > float(env.get("HEALTHY_SECONDS", "inf"))
        self.send_response(200 if os.path.exists(env.get("DATABASE", "/")) and not is_worn else 503)
        self.end_headers()
        self.wfile.write(name.encode())
        if self.path == "/exit":
            os._exit(7)

    def log_message(self, *_):
        pass


def start_stubborn_descendant():
    """The descendant has its own session, loses its parent immediately, and ends only by SIGKILL."""
    child = os.fork()
    if child == 0:
        os.setsid()
        if os.fork() == 0:
            record("descendant")
            while True:
                time.sleep(60)
        os._exit(0)
    os.waitpid(child, 0)


stops = {signal.SIGTERM, signal.SIGINT}
handled = stops | {signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2}
record("begin")
if "CRASH" in env:
    sys.exit(3)
time.sleep(float(env.get("START_SECONDS", 0)))
signal.pthread_sigmask(signal.SIG_BLOCK, handled)
if "DESCENDANT" in env:
    start_stubborn_descendant()
server = HTTPServer(("127.0.0.1", int(port)), Handler)
up_time = time.monotonic()
record("up")
print("serving", flush=True)
threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
while (received := signal.sigwait(handled)) not in stops:
    record("signal", signal=signal.Signals(received).name)
    if "RELOADED_NUMBER" in env:
        # The server crashes if that file holds anything but a number.
        with open(os.path.join(env["SKERRY_DIR"], env["RELOADED_NUMBER"])) as file:
            int(file.read())
record("down", signal=signal.Signals(received).name)
server.shutdown()
