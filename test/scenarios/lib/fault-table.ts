/** The scenarios that inject each kind of fault. README.md in the parent directory describes the rows. */
export const faultTable: Readonly<Record<string, readonly string[]>> = {
  F1: ['kills', 'bank', 'kill-points', 'failover-kill', 'holders-away'],
  F2: ['pauses', 'failover-pause', 'failover-quiet'],
  F3: ['partitions', 'minority', 'region-cut', 'broker-faults'],
  F4: ['bad-lines', 'slow-line', 'wide-area-lines', 'partitions'],
  F5: ['power-cut', 'power-cut-some'],
  F6: ['failing-disks', 'full-disk'],
  F7: ['slow-disks', 'all-disks-slow', 'failover-hung-disk'],
  F8: ['corrupt', 'damaged-data', 'lost-folders'],
  F9: ['clock-faults'],
  F10: ['membership'],
  F11: ['broker-faults'],
  F12: ['odd-clients', 'many-sockets'],
  F13: ['mixed-versions', 'mixed-builds', 'mixed-regions', 'finalized-upgrade', 'upgrade-handles', 'rolling-restart'],
  F14: ['starved', 'overload'],
  F15: ['lost-region', 'region-stop', 'region-detection', 'datacenter-outage'],
};
