import { loadConfig } from '@skerry/server';
import { describe, expect, test } from 'vitest';
import { cgroupLimitBytes } from './memory-limit.ts';
import { heapOptions, workerMemoryBytes } from './memory-shares.ts';

const mebibyte = 2 ** 20;

describe('the memory limit', () => {
  const limitOf = (groups: string, mounts: readonly string[], files: Record<string, string>): number => {
    const all: Record<string, string> = {
      '/proc/self/cgroup': groups,
      '/proc/self/mountinfo': mounts.join('\n'),
      ...files,
    };
    return cgroupLimitBytes((path) => all[path] ?? '');
  };
  const version1 = (root: string): string => `40 36 0:36 ${root} /cg/memory rw shared:9 - cgroup cgroup rw,memory`;
  const version2 = (root: string): string => `46 36 0:42 ${root} /cg rw - cgroup2 cgroup2 rw,nsdelegate`;

  test('is the lowest of a cgroup of version 2 and its ancestors', () => {
    const files = { '/cg/a.slice/memory.max': '600\n', '/cg/a.slice/b.service/memory.max': 'max\n' };
    expect(limitOf('0::/a.slice/b.service\n', [version2('/')], files)).toBe(600);
    expect(limitOf('0::/\n', [version2('/')], { '/cg/memory.max': '500\n' })).toBe(500);
  });

  test('comes from version 1 if the memory controller is there, also if the mount starts at a container', () => {
    const mounts = [version2('/'), version1(String.raw`/pods/a\134x2db`)];
    const files = {
      '/cg/memory/memory.limit_in_bytes': '700\n',
      '/cg/memory/c/memory.limit_in_bytes': '9223372036854771712\n',
    };
    expect(limitOf(`5:cpu,cpuacct:/\n4:memory:${String.raw`/pods/a\x2db/c`}\n0::/\n`, mounts, files)).toBe(700);
  });

  test('is absent without cgroups, without a limit, and if only other cgroups are mounted', () => {
    const files = { '/cg/memory.max': '500\n' };
    expect(limitOf('', [], {})).toBe(Infinity);
    expect(limitOf('0::/\n', [version2('/')], { '/cg/memory.max': 'max\n' })).toBe(Infinity);
    expect(limitOf('0::/pods/ab\n', [version2('/pods/a')], files)).toBe(Infinity);
    expect(limitOf('0::/../b\n', [version2('/')], files)).toBe(Infinity);
  });
});

describe('the shares of the memory', () => {
  /** The sizes in MiB after the heap has been fitted. */
  function sharesOf(limitMiB: number, heapMiB: number): { heap: number; worker: number } {
    const limitBytes = limitMiB * mebibyte;
    const [old, semi = 0] = heapOptions({ limitBytes, heapBytes: heapMiB * mebibyte }).map((option) =>
      Number(option.split('=')[1]),
    );
    const heap = old === undefined ? heapMiB : old + 3 * semi;
    return { heap, worker: workerMemoryBytes({ limitBytes, heapBytes: heap * mebibyte }) / mebibyte };
  }

  test('leave an eighth of every limit from 512 MiB on', () => {
    for (let limit = 512; limit < 10_000; limit += 37) {
      const { heap, worker } = sharesOf(limit, 4_288);
      expect(heap + 4 * worker).toBeLessThanOrEqual((limit * 7) / 8);
    }
    expect(sharesOf(2_048, 1_120)).toEqual({ heap: 768, worker: 256 });
  });

  test('are the usual ones on a large machine, and have a minimum on a tiny one', () => {
    expect(sharesOf(8_192, 4_288)).toEqual({ heap: 4_288, worker: 512 });
    expect(sharesOf(128, 259)).toEqual({ heap: 96, worker: 64 });
  });

  test('give the workers less if the heap cannot shrink', () => {
    expect(workerMemoryBytes({ limitBytes: 2_048 * mebibyte, heapBytes: 1_024 * mebibyte })).toBe(192 * mebibyte);
  });

  test('are only defaults, which a setting overrides', () => {
    const { clientLimits } = loadConfig({
      defaults: { clientLimits: { documentMemoryBytesMax: 1_000, validationMemoryBytesMax: 1_000 } },
      file: {
        node: 'a',
        region: 'r',
        dataFolder: 'd',
        bootstrap: ['a'],
        clientLimits: { documentMemoryBytesMax: 5_000 },
      },
    });
    expect(clientLimits).toMatchObject({ documentMemoryBytesMax: 5_000, validationMemoryBytesMax: 1_000 });
  });
});
