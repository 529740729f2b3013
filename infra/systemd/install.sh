#!/bin/sh
# Installs the node in this directory as a systemd service, and starts it. Run it as root on the node's machine.
# With --replace, it replaces the files of the same node and reloads it. It never changes the data directory.
set -eu

fail() {
  echo "install.sh: $*" >&2
  exit 1
}

case "$*" in
  '') replace=false ;;
  --replace) replace=true ;;
  *) fail 'usage: install.sh [--replace]' ;;
esac
cd "$(dirname "$0")"
[ -f node.json ] || fail "$PWD has no node.json; use a node's directory from skerry cluster init"
[ "$(id -u)" = 0 ] || fail 'run this script as root'

set -- *.service
unit=$1
# As in a Makefile, DESTDIR installs below another root.
settings=${DESTDIR:-}/etc/${unit%.service}
units=${DESTDIR:-}/etc/systemd/system
set -- node.json *.pem
if [ -f nats.creds ]; then set -- "$@" nats.creds; fi

# The name of the key file identifies the node.
identity() {
  grep -Eo '"(cluster|tlsKey)": *"[^"]*"' "$1" | tr -d ' ' | sort
}

refuse_change() {
  if [ -e "$2" ] && ! cmp -s "$1" "$2"; then
    fail "$2 differs from the new file, so nothing was changed. To overwrite it, add --replace"
  fi
}

if [ -e "$settings/node.json" ] && [ "$(identity node.json)" != "$(identity "$settings/node.json")" ]; then
  fail "$settings/node.json belongs to another node or cluster, so nothing was changed." \
    'Give nodes that share a machine the same host and different ports'
fi
if ! $replace; then
  for file; do refuse_change "$file" "$settings/$file"; done
  refuse_change "$unit" "$units/$unit"
fi

id skerry > /dev/null 2>&1 || useradd --system --user-group --no-create-home --shell /usr/sbin/nologin skerry
install -d -m 755 "$settings" "$units"
# A running node watches its certificates, so each file gets its name only once the node can read it.
for file; do
  install -m 600 "$file" "$settings/$file.new"
  chown skerry:skerry "$settings/$file.new"
  mv "$settings/$file.new" "$settings/$file"
done
# Agents and other clients on this machine need the CA's certificate too.
chmod 644 "$settings/ca.pem"
install -m 644 "$unit" "$units"
systemctl daemon-reload
systemctl --quiet enable "$unit"
if $replace; then systemctl reload-or-restart "$unit"; else systemctl start "$unit"; fi
echo "installed $unit; its log is in: journalctl --unit $unit"
