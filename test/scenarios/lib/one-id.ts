import { clientId, type ClientId } from '@skerry/base';
import type { RegionNode } from '../../support/harness/node.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { newClientId, RawCaller } from './raw-caller.ts';

/** Amounts by which the two increment, told apart in the sum as long as there are less than a thousand of either. */
const amounts = [1, 1_000] as const;
const patienceMs = 45_000;

export interface OneId {
  /** Sequences of which one of the two increments took effect, as far as the sum tells. */
  readonly first: number;
  readonly second: number;
  /** What did not hold. */
  readonly problems: readonly string[];
}

/**
 * Runs two clients with the same client ID, as after a running machine is cloned. For each sequence number, one adds 1
 * and the other adds 1,000 to the same counter, concurrently and at different nodes. Exactly one of the two increments
 * must take effect (I7), and both clients must get that result.
 */
export async function addUnderOneId(
  region: Region,
  { key, sequences, consistent }: { readonly key: string; readonly sequences: number; readonly consistent: boolean },
): Promise<OneId> {
  const [a, b] = region.running;
  if (a === undefined || b === undefined) throw new Error('two nodes are needed');
  const twins = [new Twin(region, a), new Twin(region, b)] as const;
  const client = await twins[0].newId();
  const problems: string[] = [];
  const receipts: string[] = [];
  try {
    for (let sequence = 1; sequence <= sequences; sequence++) {
      const told = await Promise.all(
        twins.map((twin, index) => twin.add({ key, amount: amounts[index] ?? 0, consistent, client, sequence })),
      );
      receipts.push(...told.flatMap(({ receipt }) => (receipt === null ? [] : [receipt])));
      if (consistent && told[0]?.total !== told[1]?.total)
        problems.push(
          `I7, key ${key}, sequence ${sequence}: one is told the total ${told[0]?.total}, the other ${told[1]?.total}`,
        );
    }
  } finally {
    for (const twin of twins) twin.close();
  }
  const db = await region.client();
  // Of two copies of a quorum-less write, the second may be on its way yet.
  await Promise.all(receipts.map((receipt) => db.receipt(receipt).wait()));
  const total = Number((await db.counter(key).get()).value);
  const [first, second] = [total % 1_000, Math.floor(total / 1_000)];
  if (first + second !== sequences)
    problems.push(
      `I7, key ${key}: the sum is ${total} after ${sequences} sequences, so that ${first + second} increments took effect`,
    );
  return { first, second, problems };
}

interface Addition {
  readonly key: string;
  readonly amount: number;
  readonly consistent: boolean;
  readonly client: ClientId;
  readonly sequence: number;
}

/** The relevant parts of a response: the total after the increment, and the receipt of a quorum-less write. */
interface Told {
  readonly total: string | null;
  readonly receipt: string | null;
}

/** One of the two clients. It stays with its node for as long as that node responds. */
class Twin {
  readonly #region: Region;
  #node: RegionNode;
  #caller: RawCaller | null = null;
  /** The last failure: why no response arrived, or the unexpected response. */
  #last = 'none';

  constructor(region: Region, node: RegionNode) {
    this.#region = region;
    this.#node = node;
  }

  async newId(): Promise<ClientId> {
    const { caller, welcome } = await RawCaller.connect(this.#node.clientUrl);
    caller.close();
    return clientId(newClientId(welcome));
  }

  /** Asks until it is told that it was applied. */
  async add(addition: Addition): Promise<Told> {
    try {
      return await until(`an answer to sequence ${addition.sequence}`, () => this.#try(addition), patienceMs);
    } catch (error) {
      throw new Error(`${(error as Error).message}; the last was: ${this.#last}`, { cause: error });
    }
  }

  close(): void {
    this.#caller?.close();
  }

  async #try({ key, amount, consistent, client, sequence }: Addition): Promise<Told | null> {
    try {
      this.#caller ??= (await RawCaller.connect(this.#node.clientUrl)).caller;
      // Of neither it is known that nobody was sent this before.
      const answer = await this.#caller.ask({
        operation: { kind: 'update', key, change: { type: 'counter', action: 'add', amount }, consistent },
        id: { client, sequence, answeredBelow: sequence, retry: true },
      });
      if (answer.kind !== 'key' || !answer.valid || answer.timeout) throw new Error(JSON.stringify(answer));
      return {
        total: answer.view?.type === 'counter' ? answer.view.total : null,
        receipt: answer.receipt ?? null,
      };
    } catch (error) {
      this.#last = (error as Error).message;
      this.close();
      this.#caller = null;
      const { running } = this.#region;
      this.#node = running[(running.indexOf(this.#node) + 1) % running.length] ?? this.#node;
      await pause(20);
      return null;
    }
  }
}
