#!/bin/sh
# The skerry command of the archive. It finds the runtime through any symbolic links, and needs nothing on PATH.
# `exec` keeps the process ID, so signals reach Skerry itself.
skerry_launcher=$(command -p readlink -f -- "$0") || exit
skerry_files=${skerry_launcher%/*/*}/lib/skerry
# sh drops variables with names such as app.mode, which the command of an agent must inherit. Linux still has them.
case " $* " in *' agent '*' -- '*)
  SKERRY_LAUNCHER_VARIABLES=$(LC_ALL=C command -p grep -azv '^[A-Za-z_][A-Za-z0-9_]*=' "/proc/$$/environ" 2>/dev/null | command -p base64)
  export SKERRY_LAUNCHER_VARIABLES
esac
# Without the --, Node.js would take an --env-file among the arguments for its own.
exec "$skerry_files/runtime/node" -- "$skerry_files/dist/skerry/skerry.cjs" "$@"
