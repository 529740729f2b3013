# Restarts this pod's node with a recovery flag, for one start only. See docs/lost-disks.md for the flags.
set -e
case "$#$1" in
  1--rebuild | 1--sole-survivor | 1--new-region | 1--restored) ;;
  *)
    echo "usage: sh $0 --rebuild | --sole-survivor | --new-region | --restored" >&2
    exit 1
    ;;
esac
echo "$1" > "$SKERRY_DATA_FOLDER.flag"
echo "$SKERRY_NODE restarts with $1"
# This command ends with the container, so the signal comes after it has reported success.
(sleep 1 && kill "$(cat "$POD_PID_FILE")") < /dev/null > /dev/null 2>&1 &
