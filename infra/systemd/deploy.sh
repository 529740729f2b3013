#!/bin/sh
# Copies each node's directory to its machine over SSH, and runs install.sh there. The file hosts lists the machines.
# The SSH user must be root, or be able to use sudo without a password. After a failure, run the script again.
set -eu

usage='usage: deploy.sh [--user NAME] [--replace] [ARCHIVE]
  ARCHIVE      unpack this archive of Skerry into /usr/local on each machine that has no skerry command
  --user NAME  log in as this user
  --replace    replace the files of installed nodes, and reload them'

fail() {
  echo "deploy.sh: $*" >&2
  exit 1
}

user='' replace='' archive=''
while [ $# -gt 0 ]; do
  case $1 in
    -h | --help) echo "$usage" && exit ;;
    --user) [ $# -gt 1 ] || fail "$usage"; user=$2@; shift ;;
    --replace) replace=$1 ;;
    -*) fail "$usage" ;;
    *) [ -z "$archive" ] || fail "$usage"; archive=$1 ;;
  esac
  shift
done
[ -z "$archive" ] || [ -f "$archive" ] || fail "the archive $archive does not exist"
cluster=$(dirname "$0")

# Runs a script, which must contain no single quote, as root on the current host.
as_root() {
  ssh -- "$user$host" "\$([ \$(id -u) = 0 ] || echo sudo -n) sh -ec '$1'"
}

# The variables in these scripts belong to the remote shell. The path is that of a systemd service.
# shellcheck disable=SC2016
find_skerry='PATH=${DESTDIR:-}/usr/local/bin:${DESTDIR:-}/usr/bin; command -v skerry || echo missing'
# The copy is checked first, so that a lost connection leaves no partial installation.
# shellcheck disable=SC2016
unpack='copy=$(mktemp -d); trap "rm -rf $copy" EXIT; cat > $copy/archive; gzip -t < $copy/archive
  tar -xzf $copy/archive -C ${DESTDIR:-}/usr/local --strip-components=1'
# shellcheck disable=SC2016
install='copy=$(mktemp -d); trap "rm -rf $copy" EXIT; tar -xf - -C $copy --no-same-owner; sh $copy/*/install.sh'

deploy() {
  found=$(as_root "$find_skerry" < /dev/null) || return
  case $found in *missing)
    [ -n "$archive" ] || fail "$host has no skerry command. Give this script the archive of Skerry"
    as_root "$unpack" < "$archive" || return
  esac
  # Only these files are sent, and not a data directory from a trial run.
  (cd "$cluster/nodes" && find "$node" -maxdepth 1 -type f | tar -cf - -T -) | as_root "$install $replace"
}

while read -r node host <&3 || [ -n "$node" ]; do
  case $node in '' | '#'*) continue ;; esac
  [ -d "$cluster/nodes/$node" ] || fail "$cluster/hosts lists $node, but $cluster/nodes/$node does not exist"
  echo "$node on $host"
  deploy || fail "cannot install $node on $host. Fix the error above, and run this script again"
done 3< "$cluster/hosts"
