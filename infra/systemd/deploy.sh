#!/bin/sh
# Copies the directory of each node and NATS server to its machine over SSH, and runs install.sh there. The file hosts lists the machines.
# The SSH user must be root, or be able to use sudo without a password. After a failure, run the script again.
set -eu
# With CDPATH, cd can choose another directory, and prints its name.
unset CDPATH

usage='usage: deploy.sh [--user NAME] [--replace] [ARCHIVE]
  ARCHIVE      unpack this archive of Skerry into /usr/local on each machine that has no skerry command
  --user NAME  log in as this user
  --replace    replace the files of installed nodes and NATS servers, and reload them; a NATS server with a changed nats.conf restarts'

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

provide_skerry() {
  found=$(as_root "$find_skerry" < /dev/null) || return
  case $found in *missing)
    [ -n "$archive" ] || fail "$host has no skerry command. Give this script the archive of Skerry"
    as_root "$unpack" < "$archive"
  esac
}

# Only files are sent, and not a data directory from a trial run.
install_from() {
  (cd "$cluster/$1" && find "$name" -maxdepth 1 -type f | tar -cf - -T -) | as_root "$install $replace"
}

deploy() {
  if [ -d "$cluster/nats/$name" ]; then
    install_from nats
  elif [ -d "$cluster/nodes/$name" ]; then
    provide_skerry && install_from nodes
  else
    fail "$cluster/hosts lists $name, but neither $cluster/nodes nor $cluster/nats has that directory"
  fi
}

skipped=''
while read -r name host <&3 || [ -n "$name" ]; do
  case $name in '' | '#'*) continue ;; esac
  echo "$name on $host"
  deploy || case $? in
    # install.sh has found no nats-server. The other servers do not need it to start.
    69) skipped="$skipped $host" ;;
    *) fail "cannot install $name on $host. Fix the error above, and run this script again" ;;
  esac
done 3< "$cluster/hosts"
[ -z "$skipped" ] || fail "nats-server is missing on$skipped. Install it from https://nats.io/download, and run this script again"
