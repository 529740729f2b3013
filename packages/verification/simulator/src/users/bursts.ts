/* Checks I39 with calls that have default options, and that a user makes on one key without waiting for each other. */
import { randomInt, randomPick } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import type { Evidence } from './evidence.ts';
import type { User } from './user.ts';

/** The default timeout, and the time that a client then waits for a write's fence. */
const callMsMax = 30_000 + 750 + 10;

interface Response {
  readonly timeout: boolean;
  readonly outcome?: string;
  readonly region?: string | null | undefined;
  readonly behind?: true;
}

interface Call {
  readonly name: string;
  readonly isWrite: boolean;
  /** The value that the call writes, or has read. */
  value: string | null;
  end: 'done' | 'never' | 'unknown';
  /** Null unless a region has responded that had all of the session's writes. */
  region: string | null;
}

const kinds = ['set', 'set', 'delete', 'txn', 'deletePrefix', 'get', 'get', 'list'] as const;

export async function callInBurst(user: User, evidence: Evidence): Promise<void> {
  const key = `burst-${user.newValue()}/k`;
  const start = (kind: (typeof kinds)[number]): Promise<Call> => begin(kind, key, { user, evidence });
  const count = randomInt(user.random, 2, 8);
  const calls = await Promise.all(Array.from({ length: count }, () => start(randomPick(user.random, kinds))));
  calls.push(await start('get'));
  // The order holds in each region. A write that moved to another one merges with the others by its timestamp.
  const regions = new Set(calls.filter(({ end }) => end !== 'never').map(({ region }) => region));
  if (regions.size > 1 || regions.has(null)) return;
  for (const [at, read] of calls.entries())
    if (!read.isWrite && read.end === 'done' && !possibleValues(calls, at).includes(read.value))
      evidence.brokeDefaults(user, `read the wrong value in call ${at + 1} on ${key}: ${calls.map(shown).join(', ')}`);
}

/** A read returns the value of the last write before it. A later write may pass it, because a read has no effect to order. */
function possibleValues(calls: readonly Call[], at: number): (string | null)[] {
  const isApplied = ({ isWrite, end }: Call): boolean => isWrite && end === 'done';
  const last = calls.slice(0, at).filter(isApplied).at(-1);
  return [last?.value ?? null, ...calls.slice(at).flatMap((call) => (isApplied(call) ? [call.value] : []))];
}

function shown({ name, value, end }: Call): string {
  return `${name} ${value} (${end})`;
}

async function begin(
  name: (typeof kinds)[number],
  key: string,
  { user, evidence }: { readonly user: User; readonly evidence: Evidence },
): Promise<Call> {
  const { db, process } = user;
  const written = name === 'set' || name === 'txn' ? user.newValue() : null;
  const call: Call = { name, isWrite: name !== 'get' && name !== 'list', value: written, end: 'unknown', region: null };
  const value = written ?? '';
  const make: Record<typeof name, () => Promise<Response>> = {
    set: () => db.set(key, value),
    delete: () => db.delete(key),
    txn: () => db.txn({ then: [`${key}1`, key, `${key}2`].map((set) => ({ set, value })) }),
    deletePrefix: () => db.deletePrefix(key),
    get: () => db.get(key).then((response) => ((call.value = response.value), response)),
    list: () =>
      db.list(key).then((page) => ((call.value = page.entries.find((one) => one.key === key)?.value ?? null), page)),
  };
  let isOpen = true;
  // The second timer lets a process that was paused run the client's timers first.
  const check = (): void =>
    void process.setTimer(10, () => isOpen && evidence.brokeDefaults(user, `waits in ${name} after its timeout`));
  // Each request of a bulk call has a timeout of its own.
  const cancel = name === 'deletePrefix' ? null : process.setTimer(callMsMax, check);
  try {
    const { timeout, outcome = 'applied', region = null, behind } = await make[name]();
    if (timeout || outcome !== 'applied') evidence.brokeDefaults(user, `got a timeout or ${outcome} from ${name}`);
    return Object.assign(call, { end: 'done', region: behind === true ? null : region });
  } catch (error) {
    if (!(error instanceof SkerryError)) evidence.rejected(user, error);
    else if (error.definite || !call.isWrite) call.end = 'never';
    return call;
  } finally {
    isOpen = false;
    cancel?.();
  }
}
