#!/bin/sh
# The skerry command of the archive. It finds the runtime through any symbolic links, and needs nothing on PATH.
# `exec` keeps the process ID, so signals reach Skerry itself.
skerry_launcher=$(command -p readlink -f -- "$0") || exit
skerry_files=${skerry_launcher%/*/*}/lib/skerry
exec "$skerry_files/runtime/node" "$skerry_files/dist/skerry/skerry.cjs" "$@"
