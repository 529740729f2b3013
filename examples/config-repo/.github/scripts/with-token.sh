#!/usr/bin/env bash
# Usage: with-token.sh COMMAND [ARGUMENT...]
#
# Runs the command with the job's JWT in SKERRY_ACCESS_TOKEN_FILE. A JWT lasts only minutes, so a background loop
# replaces the file while the command runs. Skerry reads it again before its token expires.
set -euo pipefail

: "${ACTIONS_ID_TOKEN_REQUEST_URL:?the job needs the permission id-token: write}"
refresh_seconds=${TOKEN_REFRESH_SECONDS:-60}
directory=$(mktemp -d "$RUNNER_TEMP/skerry-token.XXXXXX")
export SKERRY_ACCESS_TOKEN_FILE=$directory/token

# The rename is atomic, and a failed request leaves the previous token in place.
fetch_token() {
  curl --fail --silent --show-error --max-time 10 --retry 3 --output "$directory/response" \
    --header "Authorization: Bearer $ACTIONS_ID_TOKEN_REQUEST_TOKEN" "$ACTIONS_ID_TOKEN_REQUEST_URL&audience=skerry" &&
    jq --exit-status --raw-output .value "$directory/response" > "$directory/new" &&
    mv "$directory/new" "$SKERRY_ACCESS_TOKEN_FILE"
}

fetch_token

# After the exec below, $$ is the process ID of the command.
(
  due=$((SECONDS + refresh_seconds))
  while sleep 1 && kill -0 $$ 2> /dev/null; do
    ((SECONDS >= due)) || continue
    fetch_token || echo 'Could not refresh the token. The previous one stays in use.' >&2
    due=$((SECONDS + refresh_seconds))
  done
  rm -r "$directory"
) > /dev/null &

exec "$@"
