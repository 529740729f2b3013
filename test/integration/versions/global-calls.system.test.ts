import { expect, test } from 'vitest';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { deadlineMs } from './expiry.ts';
import { readJson, unpack } from './folders.ts';
import { claimTwice, globalRegion } from './global-calls.ts';
import { startRegion } from './regions.ts';

const global = { regions: 'global' } as const;

test.each(['format-9-global', 'release-0.8-global'])(
  '%s keeps its values and outcomes, and continues its sequence',
  async (fixture) => {
    const region = await startRegion({ ...globalRegion, folder: unpack(fixture), launcher: inThisProcess });
    const db = await region.client();
    const claims = readJson<unknown[]>(fixture, 'claims.json');
    expect(claims).toMatchObject([{ outcome: 'applied' }, { outcome: 'refused', value: 'u1' }]);
    expect(await claimTwice(region)).toEqual(claims);
    expect((await db.get('name/deleted', global)).value).toBeNull();
    expect(await db.get('name/expiring', global)).toMatchObject({ value: 'u3', expiresAtMs: deadlineMs });
    // A write that reused a place in the sequence would be dropped.
    expect((await db.swap('name/kept', 'u5', 'u4', global)).outcome).toBe('applied');
    expect((await db.get('name/kept')).value).toBe('u5');
  },
);
