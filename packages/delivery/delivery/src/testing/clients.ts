import type { Client, Txn, TxnBuilder, TxnOptions, TxnResponse } from '@skerry/client';
import { proxyOf, startVirtualCluster } from '@skerry/testing/internal';
import { onTestFinished, vi } from 'vitest';
import type { Limits } from '../store.ts';

/** Returns a client of an empty node, which runs until the test ends. */
export async function connectToNewNode(limits: Partial<Limits> = {}): Promise<Client> {
  const cluster = await startVirtualCluster({ regions: { north: 1 }, limits, history: false });
  onTestFinished(() => cluster.close());
  const db = await cluster.connect('north');
  // A node responds to a change of schemas only once they are in force, which takes a few milliseconds.
  return withTransactions(db, (txn, options) => cluster.finish(db.txn(txn, options)));
}

/** Reads the values under a prefix, by the rest of their keys. */
export async function textsUnder(db: Client, prefix: string): Promise<Map<string, string | null>> {
  const texts = new Map<string, string | null>();
  for await (const { key, value = null } of db.entries(prefix)) texts.set(key.slice(prefix.length), value);
  return texts;
}

/** Returns a function that counts the client's requests from now on. */
export function countRequests(db: Client): () => number {
  const methods = ['get', 'list', 'txn', 'delete', 'validate', 'history', 'replicated', 'changeRules'] as const;
  const spies = methods.map((method) => vi.spyOn(db, method));
  return () => spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
}

/** Returns a client that appends to `writes` each key that its transactions have written or deleted. */
export function recordingWrites(db: Client, writes: string[]): Client {
  return withTransactions(db, async (txn, options) => {
    const response = await db.txn(txn, options);
    for (const step of response.succeeded ? (txn.then ?? []) : []) {
      if ('set' in step) writes.push(step.set);
      if ('delete' in step) writes.push(step.delete);
    }
    return response;
  });
}

export interface Interruption {
  /** The number of transactions that complete first. */
  readonly after: number;
  /** True if the response is lost, and false if the request is. */
  readonly isApplied: boolean;
}

/** Returns a client on which one transaction times out. */
export function interrupted(db: Client, { after, isApplied }: Interruption): Client {
  let count = 0;
  return withTransactions(db, async (txn, options) => {
    if (count++ !== after) return db.txn(txn, options);
    if (isApplied) await db.txn(txn, options);
    return { valid: false, timeout: true, outcome: 'undecided', succeeded: false, results: [] };
  });
}

function withTransactions(db: Client, run: (txn: Txn, options?: TxnOptions) => Promise<TxnResponse>): Client {
  function txn(): TxnBuilder;
  function txn(given: Txn, options?: TxnOptions): Promise<TxnResponse>;
  function txn(given?: Txn, options?: TxnOptions): TxnBuilder | Promise<TxnResponse> {
    return given === undefined ? db.txn() : run(given, options);
  }
  return proxyOf(db, { txn: txn as Client['txn'] });
}
