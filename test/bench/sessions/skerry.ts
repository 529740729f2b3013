import { pathToFileURL } from 'node:url';
import type * as client from '@skerry/client';
import type { Response } from '@skerry/client';
import type { Session, Target } from './session.ts';

/** Shared, because a stack trace for each rejected call would make the generator the bottleneck under overload. */
const notInTime = new Error('a non-blocking set was rejected or timed out');

export function clientLibrary({ library }: Pick<Target, 'library'>): Promise<typeof client> {
  return import(library === undefined ? '@skerry/client' : pathToFileURL(library).href) as Promise<typeof client>;
}

export async function skerrySession(target: Target): Promise<Session> {
  const { endpoints, credentials, expiresInMs } = target;
  const { connect } = await clientLibrary(target);
  const db = await connect({ endpoints, ...credentials });
  const expiry = expiresInMs === undefined ? {} : { expiresInMs };
  const quorumless = { ...expiry, consistent: false };
  return {
    set: async (key, value) => applied(await db.set(key, value, expiry)),
    get: async (key) => ({ value: answered(await db.get(key)).value }),
    trySet: async (key, value) => {
      if (!(await db.set(key, value, { blocking: false })).valid) throw notInTime;
    },
    weakSet: async (key, value) => applied(await db.set(key, value, quorumless)),
    localGet: async (key) => answered(await db.get(key, { consistent: false })),
    swap: async (key, value, read) => {
      const answer = await db.swap(key, value, read.value);
      if (answer.outcome === 'applied') return { done: true, read: { value } };
      return { done: false, read: { value: answer.value } };
    },
    add: async (key) => applied(await db.counter(key).add(1)),
    fill: async (entries) => {
      const sets = entries.map(([key, value]) => ({ set: key, value }));
      await db
        .txn()
        .then(...sets)
        .commit();
    },
    close: () => db.close(),
  };
}

function applied<T extends Pick<Response, 'outcome' | 'valid'>>(answer: T): T {
  if (!answer.valid) throw new Error(`a write ended as ${answer.outcome}`);
  return answer;
}

function answered<T extends Pick<Response, 'valid'>>(answer: T): T {
  if (!answer.valid) throw new Error('a read returned no valid response');
  return answer;
}
