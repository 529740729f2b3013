#!/bin/sh
# Installs the node or NATS server in this directory as a systemd service, and starts it. Run it as root on its machine.
# With --replace, it replaces the files of the same server and reloads it, or restarts a NATS server whose nats.conf has changed.
# It fails if the service does not stay up. It never changes the data directory.
set -eu
# With CDPATH, cd can choose another directory.
unset CDPATH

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
if [ -f node.json ]; then
  config=node.json user=skerry kind=node
elif [ -f nats.conf ]; then
  config=nats.conf user=skerry-nats kind='NATS server'
else
  fail "$PWD has no node.json or nats.conf; use a server's directory from skerry cluster init"
fi
[ "$(id -u)" = 0 ] || fail 'run this script as root'

set -- *.service
unit=$1
# As in a Makefile, DESTDIR installs below another root.
settings=${DESTDIR:-}/etc/${unit%.service}
units=${DESTDIR:-}/etc/systemd/system
set -- "$config" *.pem
for file in nats.creds permissions.conf; do
  if [ -f "$file" ]; then set -- "$@" "$file"; fi
done

# The name of the key file identifies a node.
identity() {
  grep -Eo '"(cluster|tlsKey)": *"[^"]*"|^server_name:.*|"skerry-cluster:[^"]*"' "$1" | tr -d ' ' | sort
}

differs() {
  [ -e "$2" ] && ! cmp -s "$1" "$2"
}

main_pid() {
  systemctl show --property MainPID --value "$unit"
}

refuse_change() {
  if differs "$1" "$2"; then
    fail "$2 differs from the new file, so nothing was changed. To overwrite it, add --replace"
  fi
}

# Only these services hold back time-sync.target until the clock is synchronized.
waits_for_clock() {
  for service in systemd-time-wait-sync chrony-wait ntpsec-wait ntp-wait; do
    if systemctl --quiet is-enabled "$service.service" 2> /dev/null; then return; fi
  done
  return 1
}

if [ "$config" = nats.conf ]; then
  # This is the path of a systemd service.
  if ! program=$(PATH=${DESTDIR:-}/usr/local/sbin:${DESTDIR:-}/usr/local/bin:${DESTDIR:-}/usr/sbin:${DESTDIR:-}/usr/bin; command -v nats-server); then
    echo 'install.sh: nats-server is not installed. Get it from https://nats.io/download, and put it into /usr/local/bin' >&2
    exit 69
  fi
  # systemd would report success, although the server exits or keeps its old files.
  verdict=$(NATS_STORE=data "$program" -t --config nats.conf 2>&1) || fail "nothing was changed, because of this error: $verdict"
fi
if [ -e "$settings/$config" ] && [ "$(identity "$config")" != "$(identity "$settings/$config")" ]; then
  fail "$settings/$config belongs to another $kind or cluster, so nothing was changed." \
    'Give servers that share a machine the same host and different ports'
fi
if ! $replace; then
  for file; do refuse_change "$file" "$settings/$file"; done
  refuse_change "$unit" "$units/$unit"
fi

id "$user" > /dev/null 2>&1 || useradd --system --user-group --no-create-home --shell /usr/sbin/nologin "$user"
install -d -m 755 "$settings" "$units"
note=''
if differs "$config" "$settings/$config" || differs "$unit" "$units/$unit"; then
  if [ "$kind" = node ]; then
    note='; changes that a running node cannot reload apply after its next restart'
  else
    # nats-server cannot reload its gateways. It would keep all its old files, and write the gateways' password to its log.
    # It stops before its files change, so that no later run reloads it if this run is interrupted.
    systemctl stop "$unit"
    note=' and restarted it, because its configuration has changed'
  fi
fi
# A running node watches its certificates, so each file gets its name only once the node can read it.
for file; do
  install -m 600 "$file" "$settings/$file.new"
  chown "$user:$user" "$settings/$file.new"
  mv "$settings/$file.new" "$settings/$file"
done
# Agents and other clients on this machine need the CA's certificate too.
chmod 644 "$settings/ca.pem"
install -m 644 "$unit" "$units"
systemctl daemon-reload
systemctl --quiet enable "$unit"
if $replace; then systemctl reload-or-restart "$unit"; else systemctl start "$unit"; fi
# systemd reports success once the program is started, even if it then exits, as it does when a port is in use.
pid=$(main_pid)
sleep 2
if [ "$pid" = 0 ] || [ "$pid" != "$(main_pid)" ]; then
  fail "$unit is installed, but does not stay up. The reason is in: journalctl --unit $unit"
fi
echo "installed $unit$note; its log is in: journalctl --unit $unit"
if [ "$kind" = node ] && ! waits_for_clock; then
  echo 'install.sh: warning: after a boot, the node can start before the clock is synchronized.' \
    'Unless this machine must boot without a time server, enable systemd-time-wait-sync.service or chrony-wait.service' >&2
fi
