"""Evaluates the flag `release` through OpenFeature, and prints each new value."""

import sys
import time

from openfeature import api
from openfeature.contrib.provider.flagd import FlagdProvider
from openfeature.contrib.provider.flagd.config import ResolverType

api.set_provider(
    FlagdProvider(resolver_type=ResolverType.FILE, offline_flag_source_path=sys.argv[1])
)

last = "unknown"
while True:
    release = api.get_client().get_string_value("release", "unknown")
    if release != last:
        print(release, flush=True)
        last = release
    time.sleep(0.05)
