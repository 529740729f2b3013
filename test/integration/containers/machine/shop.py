"""A stand-in application. It reads /config/shop at its start and on SIGHUP, and is unhealthy while its greeting is `broken`."""
import json
import os
import pathlib
import signal
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

files = {}


def load(*_):
    paths = pathlib.Path('/config/shop').glob('[!.]*')
    files.update({path.name: path.read_text() for path in paths if path.is_file()})


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        greeting = os.environ.get('GREETING', files.get('greeting'))
        self.send_response(500 if greeting == 'broken' else 200)
        self.end_headers()
        self.wfile.write(json.dumps({'greeting': greeting, 'files': files, 'env': dict(os.environ)}).encode())

    def log_message(self, *_):
        pass


load()
signal.signal(signal.SIGHUP, load)
signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
if os.path.isdir('/run/shop'):
    pathlib.Path('/run/shop/pid').write_text(str(os.getpid()))
ThreadingHTTPServer(('', 8080), Handler).serve_forever()
