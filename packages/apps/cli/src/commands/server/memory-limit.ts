import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import type { NodeMemory } from './memory-shares.ts';

/** Returns the content of a file, or '' if it cannot be read. */
type ReadFile = (path: string) => string;

let measured: NodeMemory | undefined;

/**
 * The heap of this process, and its limit: that of its cgroups, or else the machine's memory. The first result is kept, so that a
 * reload of the settings does not see other defaults.
 */
export function nodeMemory(): NodeMemory {
  return (measured ??= {
    limitBytes: Math.min(totalmem() || Infinity, cgroupLimitBytes(readOrEmpty)),
    heapBytes: getHeapStatistics().heap_size_limit,
  });
}

/**
 * The lowest memory limit of the process's cgroup and of its visible ancestors, in cgroups of version 1 or 2.
 * `process.constrainedMemory` misses the limit of an ancestor, such as a systemd slice.
 */
export function cgroupLimitBytes(read: ReadFile): number {
  const groups = read('/proc/self/cgroup');
  const version1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups)?.[1];
  const group = version1 ?? /^0::(.*)$/m.exec(groups)?.[1];
  if (group === undefined) return Infinity;
  const [type, file] =
    version1 === undefined
      ? [/ - cgroup2 /, 'memory.max']
      : [/ - cgroup \S+ (?:\S*,)?memory(?:,|$)/, 'memory.limit_in_bytes'];
  const limits = read('/proc/self/mountinfo')
    .split('\n')
    .filter((mount) => type.test(mount))
    .flatMap((mount) => directoriesOf(group, mount))
    // `max` and a missing file mean no limit.
    .map((directory) => Number(read(`${directory}/${file}`)) || Infinity);
  return Math.min(...limits);
}

/** The directories of a cgroup and its ancestors in one mount. A container's mount starts at the container's own cgroup. */
function directoriesOf(group: string, mount: string): string[] {
  const [root = '', mountPoint = ''] = mount.split(' ').slice(3).map(unescaped);
  const prefix = root === '/' ? root : `${root}/`;
  if (!`${group}/`.startsWith(prefix)) return [];
  const names = group.slice(prefix.length).split('/').filter(Boolean);
  if (names.includes('..')) return [];
  return [mountPoint, ...names.map((_, index) => [mountPoint, ...names.slice(0, index + 1)].join('/'))];
}

/** `mountinfo` writes spaces and backslashes, which the names of systemd's units contain, in octal. */
function unescaped(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
