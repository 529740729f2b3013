import { partitionOf } from '@skerry/api';
import {
  checkLinearizability,
  partitionModel,
  type KeyChange,
  type KeyValue,
  type PartitionInput,
  type PartitionOutput,
  type PartitionValues,
} from '@skerry/checkers';
import type { Client } from '@skerry/client';

type Call = Parameters<typeof checkLinearizability<unknown, PartitionInput, PartitionOutput>>[1][number];

export const partitionCount = 2;
const elements = ['a', 'b', 'c', 'd'];
/** The number of shared keys of each type, which is enough to put some in both partitions. */
const copies = 4;

/** Resolves to a completed write in the checker's form, or to null if the write was refused. */
type Made = Promise<readonly [key: string, change: KeyChange] | null>;

/** Runs callers that write values of all types, each with one call at a time, and records their history. */
export class BackupLoad {
  readonly calls: Call[] = [];
  /** The logical clock of the history. Each call has a start and an end position. */
  #now = 0;
  readonly #stopped = new AbortController();
  readonly #callers: Promise<void>[];

  constructor(db: Client, callerCount: number) {
    this.#callers = Array.from({ length: callerCount }, (_, caller) => this.#run(db, caller));
  }

  /** Stops the callers, and waits for their calls in progress. */
  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#callers);
  }

  /** Returns the next position in the history. Take one before a backup and one after it, for `judge`. */
  position(): number {
    return this.#now++;
  }

  /** Returns a verdict per partition: whether `values` is a state that it had between the two positions. */
  judge(values: ReadonlyMap<string, KeyValue>, { from, to }: { readonly from: number; readonly to: number }): string[] {
    const readings = Array.from({ length: partitionCount }, (_, partition): Call => {
      const own: PartitionValues = new Map(
        [...values].filter(([key]) => partitionOf(key, partitionCount) === partition),
      );
      return {
        id: this.calls.length + partition,
        process: 'backup',
        input: { op: 'readAll', partition: String(partition) },
        callAt: from,
        completion: { kind: 'returned', output: { outcome: 'read', values: own }, at: to },
      };
    });
    return readings.map((reading) => {
      const { partition } = reading.input;
      const calls = [...this.calls.filter(({ input }) => input.partition === partition), reading];
      return checkLinearizability(partitionModel, calls).verdict;
    });
  }

  async #run(db: Client, caller: number): Promise<void> {
    for (let round = 0; !this.#stopped.signal.aborted; round++) {
      for (const make of changesOf(db, { caller, round })) {
        const callAt = this.position();
        const made = await make();
        const at = this.position();
        if (made === null) continue;
        const [key, change] = made;
        this.calls.push({
          id: this.calls.length,
          process: String(caller),
          input: { op: 'change', partition: String(partitionOf(key, partitionCount)), key, change },
          callAt,
          completion: { kind: 'returned', output: { outcome: 'applied' }, at },
        });
      }
    }
  }
}

/**
 * The writes of one round. Callers share their keys, except for multi-value registers and documents, so that the
 * order of the values in those depends on a single caller.
 */
function changesOf(db: Client, { caller, round }: { readonly caller: number; readonly round: number }): (() => Made)[] {
  const copy = (caller + round) % copies;
  const element = elements[(caller + round) % elements.length] ?? '';
  const text = `${caller}.${round}`;
  const own = (kind: string): string => `load/${kind}/${caller}`;
  const common = (kind: string): string => `load/${kind}/${copy}`;
  const put = (key: string, value: string | null) => [key, { kind: 'put', value }] as const;
  return [
    async () => {
      await db.set(common('text'), text);
      return put(common('text'), text);
    },
    async () => {
      await db.counter(common('counter')).add(caller + 1);
      return [common('counter'), { kind: 'add', amount: caller + 1 }];
    },
    async () => {
      const kind = round % 3 === 0 ? 'exclude' : 'include';
      await db.setOf(common('set'))[kind === 'include' ? 'add' : 'remove'](element);
      return [common('set'), { kind, element }];
    },
    async () => {
      const isOn = round % 2 === 0;
      await db.flag(common('flag'))[isOn ? 'enable' : 'disable']();
      return put(common('flag'), String(isOn));
    },
    async () => {
      const isAdded = round % 3 === 0;
      const { valid } = await db.boundedCounter(common('stock'))[isAdded ? 'add' : 'take'](2);
      return valid ? [common('stock'), { kind: 'add', amount: isAdded ? 2 : -2 }] : null;
    },
    async () => {
      const { context } = await db.multi(own('multi')).get();
      await db.multi(own('multi')).set(text, { context });
      return [own('multi'), { kind: 'put', value: text }];
    },
    async () => {
      await db.document<{ lines: string[] }>(own('document')).change((draft) => {
        draft.lines ??= [];
        draft.lines.push(text);
      });
      return [own('document'), { kind: 'append', element: text }];
    },
    async () => {
      if (round % 2 === 1) await db.delete(common('gone'));
      else await db.set(common('gone'), text);
      return put(common('gone'), round % 2 === 1 ? null : text);
    },
    ...leased(db, own('leased'), text),
  ];
}

/** Writes a key that is attached to a lease, and then deletes it by revoking the lease. */
function leased(db: Client, key: string, value: string): (() => Made)[] {
  let lease: Awaited<ReturnType<Client['lease']>>;
  return [
    async () => {
      lease = await db.lease(60_000, { key });
      await db.set(key, value, { lease: lease.id });
      return [key, { kind: 'put', value }];
    },
    async () => {
      await lease.revoke();
      return [key, { kind: 'put', value: null }];
    },
  ];
}

/** Reads the keys that the load wrote, and returns their values in the checker's form. */
export async function loadedValues(db: Client): Promise<Map<string, KeyValue>> {
  const found = new Map<string, KeyValue>();
  for await (const { key, value, view } of db.entries('load/')) {
    switch (view?.type) {
      case undefined:
        found.set(key, value ?? '');
        break;
      case 'counter':
        found.set(key, Number(view.total));
        break;
      case 'set':
        found.set(key, view.elements);
        break;
      case 'flag':
        found.set(key, String(view.enabled));
        break;
      case 'multiRegister':
        found.set(key, view.values.join(' beside '));
        break;
      case 'document':
        found.set(key, ((await view.read()) as { lines: string[] }).lines);
        break;
      case 'register':
      case 'map':
      case 'boundedCounter':
        throw new Error(`the load wrote no such ${view.type} to ${key}`);
    }
  }
  return found;
}
