"""Reloads the flag file when a name in its directory is replaced, and prints the release."""

import json
import os
import sys

from watchdog.events import FileSystemEventHandler
from watchdog.observers import Observer


def load():
    with open(sys.argv[1]) as file:
        print(json.load(file)["flags"]["release"]["defaultVariant"], flush=True)


class Handler(FileSystemEventHandler):
    def on_any_event(self, event):
        if event.event_type in ("created", "moved"):
            load()


observer = Observer()
observer.schedule(Handler(), os.path.dirname(sys.argv[1]))
observer.start()
load()
observer.join()
