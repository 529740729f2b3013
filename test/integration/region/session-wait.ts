import type { Client } from '@skerry/client';
import { partitionOf } from '@skerry/protocol';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { TwoRegions } from './two-regions.ts';

/*
 * I13 for every operation. While the link between two regions is cut, a key is set to "old" in the west and then to "new" in the east. The
 * session that wrote "new" then calls a node in the west.
 */

interface Session {
  readonly key: string;
  /** The version of "new". */
  readonly version: string;
  readonly db: Client;
  readonly http: (path: string, init?: RequestInit) => Promise<Response>;
}

interface Result {
  readonly isCurrent: boolean;
  readonly behind: boolean;
}

interface Body {
  readonly value?: unknown;
  readonly version?: string | null;
  readonly entries?: readonly { readonly value?: unknown }[];
  readonly events?: readonly { readonly value?: unknown }[];
  readonly behind?: true;
}

const resultOf = ({ behind }: Pick<Body, 'behind'>, isCurrent: boolean): Result => ({
  isCurrent,
  behind: behind === true,
});
const ofValue = (body: Body): Result => resultOf(body, body.value === 'new');
const ofList = (body: Body): Result => resultOf(body, (body.entries ?? body.events)?.[0]?.value === 'new');
/** The arrival of "new" puts "old" into the ledger. */
const ofLedger = (body: Pick<Body, 'behind'> & { readonly entries?: readonly unknown[] }): Result =>
  resultOf(body, body.entries?.length === 1);
const ofWrite = (body: Body, version: string): Result => resultOf(body, (body.version ?? '') > version);
const json = async (response: Promise<Response>): Promise<Body> => (await (await response).json()) as Body;

function swapOverHttp({ http, key }: Session, headers: Record<string, string> = {}): Promise<Body> {
  const body = JSON.stringify({ newValue: 'swapped', oldValue: 'neither' });
  return json(
    http(`kv/${key}/swap?scope=region`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
      body,
    }),
  );
}

async function firstBatch({ db, key }: Session, prefix: boolean): Promise<Result> {
  for await (const batch of db.watch(key, { cursor: '', prefix })) if (batch.events.length > 0) return ofList(batch);
  throw new Error('the watch ended');
}

async function firstEvent({ http }: Session, query: string): Promise<Result> {
  const { body } = await http(`watch?${query}&cursor=`);
  let text = '';
  for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk;
    const page = /^data: (.*"key".*)\n/m.exec(text)?.[1];
    if (page !== undefined) return ofList(JSON.parse(page) as Body);
  }
  throw new Error(`the stream ended: ${text}`);
}

const local = { consistent: false } as const;

const calls: Readonly<Record<string, (session: Session) => Promise<Result>>> = {
  'get over WebSocket': async ({ db, key }) => ofValue(await db.get(key)),
  'local get over WebSocket': async ({ db, key }) => ofValue(await db.get(key, local)),
  'list over WebSocket': async ({ db, key }) => ofList(await db.list(key)),
  'local list over WebSocket': async ({ db, key }) => ofList(await db.list(key, local)),
  'conflicts over WebSocket': async ({ db, key }) => ofLedger(await db.conflicts(key)),
  'key watch over WebSocket': (session) => firstBatch(session, false),
  'prefix watch over WebSocket': (session) => firstBatch(session, true),
  'refused swap over WebSocket': async ({ db, key }) =>
    ofValue(await db.swap(key, 'swapped', 'neither', { scope: 'region' })),
  'transaction over WebSocket': async ({ db, key }) => {
    // The first key makes another partition the transaction's home.
    const home = ['a', 'b', 'c', 'd', 'e'].find((one) => partitionOf(one, 4) !== partitionOf(key, 4)) ?? '';
    const response = await db.txn({ then: [{ get: home }, { get: key }] });
    return resultOf(response, response.results[1]?.value === 'new');
  },
  'quorum-less write over WebSocket': async ({ db, key, version }) =>
    ofWrite(await db.set(key, 'later', local), version),
  'get over HTTP': async ({ http, key }) => ofValue(await json(http(`kv/${key}`))),
  'local get over HTTP': async ({ http, key }) => ofValue(await json(http(`kv/${key}?consistent=false`))),
  'list over HTTP': async ({ http, key }) => ofList(await json(http(`kv?prefix=${key}`))),
  'local list over HTTP': async ({ http, key }) => ofList(await json(http(`kv?prefix=${key}&consistent=false`))),
  'conflicts over HTTP': async ({ http, key }) => ofLedger(await json(http(`conflicts?prefix=${key}`))),
  'key watch over HTTP': (session) => firstEvent(session, `key=${session.key}`),
  'prefix watch over HTTP': (session) => firstEvent(session, `prefix=${session.key}`),
  'refused swap over HTTP': async (session) => ofValue(await swapOverHttp(session)),
  // A precondition makes the swap a transaction.
  'transaction over HTTP': async (session) => ofValue(await swapOverHttp(session, { 'if-match': '*' })),
  'quorum-less write over HTTP': async ({ http, key, version }) =>
    ofWrite(await json(http(`kv/${key}?consistent=false`, { method: 'PUT', body: 'later' })), version),
};
const names = Object.keys(calls);

interface Round {
  readonly round: string;
  readonly catchUpMs: number;
  readonly watchCatchUpMs?: number;
  readonly isMeant: (key: string) => boolean;
}

/** Cuts the link, and returns one session per call. Each has a key of its own, in a partition that `isMeant` selects. */
async function diverge(
  regions: TwoRegions,
  { round, catchUpMs, watchCatchUpMs = catchUpMs, isMeant }: Round,
): Promise<Session[]> {
  await regions.link('cut');
  const west = await regions.client('west');
  const retryRecordOf = async (name: string, at: number): Promise<Session> => {
    const key = Array.from({ length: 200 }, (_, n) => `${round}-${at}-${n}.`).find(isMeant) ?? '';
    await west.set(key, 'old');
    const east = await regions.client('east');
    const urlOf = (region: 'east' | 'west', path: string): string =>
      `${regions.url(region).replace('ws:', 'http:')}/v1/${path}`;
    const response = name.endsWith('HTTP')
      ? await fetch(urlOf('east', `kv/${key}`), { method: 'PUT', body: 'new' })
      : null;
    expect(response?.ok).not.toBe(false);
    const { version } = response === null ? await east.set(key, 'new') : ((await response.json()) as Body);
    const session = { 'skerry-session': response?.headers.get('skerry-session') ?? '' };
    return {
      key,
      version: version ?? '',
      db: await regions.client('west', {
        token: east.token(),
        timing: { catchUpMs: name.includes('watch') ? watchCatchUpMs : catchUpMs },
      }),
      http: (path, init) =>
        fetch(urlOf('west', path), { ...init, headers: { ...(init?.headers as object), ...session } }),
    };
  };
  return Promise.all(names.map(retryRecordOf));
}

async function callAll(sessions: readonly Session[]): Promise<Map<string, Result>> {
  return new Map(
    await Promise.all(
      Object.entries(calls).map(async ([name, call], at) => [name, await call(sessions[at]!)] as const),
    ),
  );
}

async function untilArrived(regions: TwoRegions, sessions: readonly Session[]): Promise<void> {
  const db = await regions.client('west');
  for (const { key } of sessions) await vi.waitUntil(async () => (await db.get(key)).value !== 'old', 30_000);
}

/** Declares the tests for keys whose partitions the called node hosts, does not host, or got from a split. */
export function describeSessionWait(layout: 'local' | 'remote' | 'split'): void {
  describe(`on ${layout} partitions`, () => {
    let regions: TwoRegions;
    let whileCut: Map<string, Result>;
    let whileHealing: Map<string, Result>;
    let afterwards: Map<string, Result>;

    beforeAll(async () => {
      regions = await TwoRegions.start(layout !== 'local');
      if (layout === 'split') {
        for (const region of ['east', 'west'] as const) {
          const db = await regions.client(region);
          // A split is refused until the regions have exchanged their features.
          await vi.waitFor(() => db.splitPartitions(8), 30_000);
        }
        await regions.untilPlaced(8);
      }
      const isMeant = (key: string): boolean => {
        if (layout === 'remote') return regions.voters[partitionOf(key, 4)]?.includes('w1') === false;
        return layout === 'local' || partitionOf(key, 8) >= 4;
      };
      const cut = await diverge(regions, { round: 'cut', catchUpMs: 100, isMeant });
      // A watch of a remote partition first asks that partition's node, and says `behind` if the response comes too late.
      const watchCatchUpMs = layout === 'local' ? 0 : 10_000;
      const unused = await diverge(regions, { round: 'later', catchUpMs: 0, watchCatchUpMs, isMeant });
      whileCut = await callAll(cut);
      const healing = callAll(await diverge(regions, { round: 'healing', catchUpMs: 60_000, isMeant }));
      await regions.link('heal');
      whileHealing = await healing;
      await untilArrived(regions, unused);
      afterwards = await callAll(unused);
    }, 120_000);

    afterAll(() => regions.stop());

    test.each(names)('a %s returns current data or is marked as behind', (name) => {
      expect(whileCut.get(name)).toMatchObject({ behind: true });
      // Only reads of the client library can be given enough time to be sure that the link is back.
      const isPatient = name.endsWith('WebSocket') && !/swap|transaction|write/.test(name);
      const { isCurrent, behind } = whileHealing.get(name)!;
      expect(isPatient ? isCurrent && !behind : isCurrent || behind).toBe(true);
      expect(afterwards.get(name)).toEqual({ isCurrent: true, behind: false });
    });
  });
}
