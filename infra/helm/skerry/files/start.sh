# Entry point of every pod. The arguments are additional flags for `skerry server`.
# The kernel drops a signal for process 1 unless it has a handler, and Node.js installs none for its first moments. A pod that
# missed SIGTERM would stay for its whole grace period, so this shell remains process 1 and forwards the signals.
trap 'exit 0' TERM
set -e
here=$(dirname "$0")

# restart-with.sh leaves a flag for one start. It is removed first, so that no crash can repeat it.
if [ -f "$SKERRY_DATA_FOLDER.flag" ]; then
  flag=$(cat "$SKERRY_DATA_FOLDER.flag")
  rm "$SKERRY_DATA_FOLDER.flag"
  sync "$(dirname "$SKERRY_DATA_FOLDER")"
  set -- "$@" "$flag"
fi

if [ -z "$SKERRY_ZONE" ] && [ -n "$POD_NODE_NAME" ]; then
  SKERRY_ZONE=$(node "$here/zone.mjs")
  export SKERRY_ZONE
fi

set +e
forward() { pending=$1; [ -z "$child" ] || kill -s "$1" "$child"; }
child= pending=
trap 'forward TERM' TERM
if [ "${SKERRY_NODE##*-}" -lt "$POD_PERMANENT_COUNT" ]; then
  skerry server "$@" &
else
  node "$here/added-pod.mjs" "$@" &
fi
child=$!
[ -z "$pending" ] || kill "$child"
trap 'forward HUP' HUP
echo "$child" > "$POD_PID_FILE"

# A signal interrupts `wait`.
while pending=; wait "$child"; code=$?; [ -n "$pending" ]; do :; done
exit "$code"
