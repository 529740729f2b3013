import { notText, type Client, type View } from '@skerry/client';
import { expect } from 'vitest';
import type { Region } from '../../support/harness/region.ts';
import { readJson } from './folders.ts';

/** Every key and ledger entry of a region, in a form that can be stored as JSON. */
export interface Contents {
  readonly keys: readonly { key: string; version: string; value: unknown; view: unknown }[];
  readonly conflicts: readonly unknown[];
}

/** Reads from the local state of the client's node. */
export async function contentsOf(db: Client): Promise<Contents> {
  const keys = [];
  for await (const { key, version, value, view } of db.entries('', { consistent: false }))
    keys.push({ key, version, value: value ?? null, view: view ?? null });
  const { entries } = await db.conflicts('');
  const conflicts = entries.map(({ key, loser, loserVersion, winner, winnerVersion }) => ({
    key,
    loser,
    loserVersion,
    winner,
    winnerVersion,
  }));
  return JSON.parse(JSON.stringify({ keys, conflicts }, toJson)) as Contents;
}

/** Every node has exactly the contents that were recorded with the fixture. */
export async function expectContents(region: Region, fixture: string): Promise<void> {
  await region.settled();
  for (const node of region.nodes) {
    const { keys, conflicts } = await contentsOf(await region.pinned(node));
    // `fill` makes its pending write after the contents are recorded, and `missing` checks it.
    const recorded = keys.filter(({ key }) => key !== 'kept/pending');
    expect({ keys: recorded, conflicts }, node.name).toEqual(readJson<Contents>(fixture, 'contents.json'));
  }
}

/** The fixtures hold each view as the client of 0.8 showed it. */
function asRecorded(view: View | null): object | null {
  const bytes = notText(view);
  if (bytes !== null) return { type: 'notText', bytes };
  if (view?.type === 'map') return { type: 'register', value: JSON.stringify(view.map), map: view.map };
  return view?.type === 'boundedCounter' ? { type: 'counter', total: view.total, actual: view } : view;
}

function toJson(name: string, value: unknown): unknown {
  if (name === 'valueType') return undefined;
  if (name === 'view' || name === 'loser' || name === 'winner') return asRecorded(value as View | null);
  if (typeof value === 'bigint') return String(value);
  return value instanceof Uint8Array ? { hex: Buffer.from(value).toString('hex') } : value;
}
