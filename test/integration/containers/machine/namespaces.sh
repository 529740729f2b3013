#!/bin/sh
# Runs the test machine until standard input closes, and then removes its cgroups and STATE. Usage: namespaces.sh MODE STATE CACHE REPOSITORY
#
# MODE is `isolated`, or `build`, which alone keeps the caller's network. The script writes STATE/enter, which runs a command on the machine.
set -eu
mode=$1 state=$2

# The machine gets a new child of each of the caller's cgroups.
: > "$state/cgroups"
clean_up() {
  while read -r _ group; do
    # A command's `nsenter` is outside the namespaces, and exits a moment after the command.
    timeout 60 sh -c 'while grep -q . "$1/cgroup.procs"; do sleep 0.1; done' sh "$group"
    find "$group" -depth -type d -exec rmdir {} +
  done < "$state/cgroups"
  rm -rf --one-file-system "$state"
}
trap clean_up EXIT
while IFS=: read -r _ controllers path; do
  hierarchy=${controllers#name=}
  hierarchy=${hierarchy:-unified}
  [ -e "/sys/fs/cgroup/$hierarchy/cgroup.procs" ] || continue
  parent=/sys/fs/cgroup/$hierarchy${path%/}
  group=$parent/${state##*/}
  mkdir "$group"
  echo "$hierarchy $group" >> "$state/cgroups"
  [ "$hierarchy" != cpuset ] || for file in cpuset.cpus cpuset.mems; do cat "$parent/$file" > "$group/$file"; done
done < /proc/self/cgroup

# Nothing on the machine may load a module, set the clock or reach the hardware.
cat > "$state/join" << END
#!/bin/sh
while read -r _ group; do echo \$\$ > "\$group/cgroup.procs" || exit; done < '$state/cgroups'
exec setpriv --bounding-set=-sys_module,-sys_time,-sys_boot,-sys_rawio "\$@"
END
chmod +x "$state/join"

network=
[ "$mode" = build ] || network=--net
"$state/join" unshare --mount --pid --uts --ipc --cgroup $network --fork --kill-child sh "${0%/*}/boot.sh" "$@"
