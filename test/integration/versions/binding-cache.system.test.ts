import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@skerry/client';
import { bindConfig } from '@skerry/config';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { endpointOf, startRegion } from '../../support/harness/in-process.ts';
import { fixturePath } from './folders.ts';

const schema = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const;

/* A binding wrote each fixture in the region `north`, from `port` and `mode` under `default/`, and `mode` under `north/`. */
test.each([
  'binding-caches/0.4.cache',
  'binding-caches/0.5.cache',
  'release-0.5-binding/cache',
  'release-0.6-binding/cache',
  'release-0.7-binding/cache',
  'release-0.8-binding/cache',
])(
  'the configuration cache %s survives an empty cluster, and is loaded without an update',
  { timeout: 60_000 },
  async (fixture) => {
    const cache = join(temporaryDirectory(), 'cache');
    copyFileSync(fixturePath(fixture), cache);
    const region = await startRegion(['a'], { region: 'north' });
    const db = await connect({ endpoints: [endpointOf(region, 'a')] });
    onTestFinished(() => db.close());
    const prefix = ['shop/default/', 'shop/{region}/'];
    const config = await bindConfig(db, { prefix, schema, cache, startTimeoutMs: 30_000 });
    onTestFinished(() => config.close());
    expect([config.value, config.origin, config.problem?.kind]).toEqual([
      { port: 80, mode: 'fast' },
      'cache',
      'behind',
    ]);

    const updates: unknown[] = [];
    config.onChange((value) => updates.push(value));
    await db.txn({
      then: [
        { set: 'shop/default/port', value: '80' },
        { set: 'shop/north/mode', value: '"fast"' },
      ],
    });
    await expect.poll(() => [config.origin, config.problem], { timeout: 30_000 }).toEqual(['store', null]);
    expect(updates).toEqual([]);
  },
);
