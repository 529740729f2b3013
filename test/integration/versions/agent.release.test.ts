import { readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { binOf, previousRelease, whyNoBuilds } from '../../support/harness/builds.ts';
import { skerryBin, startAgent } from '../../support/harness/cli.ts';
import { outputOf } from '../../support/harness/program.ts';
import { freePorts } from '../../support/ports.ts';
import { startRegion } from './regions.ts';

// Skipped where the release cannot be built, as in a shallow clone.
test.skipIf(whyNoBuilds(previousRelease) !== null)(
  'agents of the previous release and of this version can alternate on one directory without switching files or reloading (skipped without the git history)',
  async () => {
    const earlier = await binOf(previousRelease);
    const region = await startRegion({ nodes: 1, settings: { partitions: 1 } });
    const db = await region.client();
    const online = ['--endpoint', region.nodes[0]?.clientUrl ?? ''];
    const offline = ['--endpoint', `ws://127.0.0.1:${(await freePorts(1))[0]}`, '--timeout', '100'];
    const run = (bin: string, flags: readonly string[]): Promise<string> => {
      const usual = ['--prefix', 'shop/', '--dir', 'files', '--once', '--reload', 'cat files/main >> loaded'];
      return outputOf(startAgent([...usual, ...flags], { bin, cwd: region.folder }));
    };
    await db.set('shop/sub/common', 'same');
    const turns = [
      ['A', earlier, skerryBin],
      ['B', skerryBin, earlier],
      ['C', skerryBin, earlier],
      ['D', earlier, skerryBin],
    ] as const;
    for (const [value, writer, successor] of turns) {
      await db.set('shop/main', value);
      await run(writer, online);
      const target = readlinkSync(join(region.folder, 'files'));
      for (const flags of [offline, online]) await run(successor, flags);
      expect(readlinkSync(join(region.folder, 'files'))).toBe(target);
    }
    expect(readFileSync(join(region.folder, 'loaded'), 'utf8')).toBe('ABCD');
  },
);
