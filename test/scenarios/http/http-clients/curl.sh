#!/bin/sh
# What people type. $1: the address of a node.
set -eu
kv="$1/v1/kv"
json='Content-Type: application/json'
odd='curl%2Fa%20b%2F..%2F%C3%A9'

fail() {
  echo "$1" >&2
  exit 1
}
# is GOT WANTED WHAT
is() {
  [ "$1" = "$2" ] || fail "$3: '$1', not '$2'"
}
status() {
  curl --silent --output /dev/null --write-out '%{http_code}' "$@"
}

printf '{"port": 1.10}\n' > value.json
curl --silent --fail --output /dev/null --upload-file value.json "$kv/$odd"
curl --silent --fail --output back.json "$kv/$odd?raw"
cmp value.json back.json || fail 'the file came back as another one'
is "$(status -X PUT -H "$json" --data '{"a": 1}' "$kv/curl%2Fjson")" 200 'PUT of JSON'
is "$(curl --silent "$kv/curl%2Fjson?raw")" '{"a": 1}' 'JSON'
is "$(status -X PUT --data 'a=b&c' "$kv/curl%2Fform")" 200 'PUT of a form'

tag=$(curl --silent --head "$kv/curl%2Fjson" | tr -d '\r' | sed -n 's/^etag: //Ip')
is "$(status -X PUT --data 2 -H "If-Match: $tag" "$kv/curl%2Fjson")" 200 'a write with the tag'
is "$(status -X PUT --data 3 -H "If-Match: $tag" "$kv/curl%2Fjson")" 412 'a write with an old tag'
is "$(status -H "$json" --data '{"newValue": "4", "oldValue": "3"}' "$kv/curl%2Fjson/swap")" 409 'a swap of another value'

is "$(status "$kv/curl%2Fnone?raw")" 404 'a missing key'
is "$(status --continue-at 5 --upload-file value.json "$kv/$odd")" 400 'a resumed upload'
is "$(status -X PUT --form file=@value.json "$kv/$odd")" 415 'the parts of a form'
curl --silent --fail "$kv/$odd?raw" | cmp - value.json || fail 'a refused write left a trace'
curl --silent -X DELETE "$kv?prefix=curl%2F" | grep -q '"deleted":3,' || fail 'not all keys were deleted'
