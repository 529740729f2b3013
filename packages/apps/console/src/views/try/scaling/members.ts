import type { Client } from '@skerry/client';
import type { Chaos } from '../../../io/chaos.ts';
import type { Databases } from '../../../io/databases.ts';

type Change = Parameters<Client['changeMembers']>[0];
type Spec = NonNullable<Change['add']>[number];

/**
 * Adds and drains the nodes of a region with the same calls as `skerry member`. The dev cluster's supervisor starts and
 * stops their processes.
 */
export class Members {
  readonly #region: string;
  readonly #databases: Databases;
  readonly #chaos: Chaos;
  readonly #say: (text: string) => void;

  constructor(parts: {
    readonly region: string;
    readonly databases: Databases;
    readonly chaos: Chaos;
    /** Receives progress messages. */
    readonly say: (text: string) => void;
  }) {
    this.#region = parts.region;
    this.#databases = parts.databases;
    this.#chaos = parts.chaos;
    this.#say = parts.say;
  }

  async add(): Promise<void> {
    this.#say('Starting a node…');
    const started = await this.#chaos.add(this.#region);
    this.#say(`${started.node} has started and is joining the region…`);
    const spec: Spec = { ...started, node: started.node as Spec['node'], learner: false, replica: null };
    await this.#change({ add: [spec] });
    this.#say(`${started.node} is a member. The table shows the replicas as they move to it.`);
  }

  /** `isMember` is false if the page was closed halfway through adding or draining the node. */
  async drain(name: string, isMember: boolean): Promise<void> {
    if (isMember) {
      this.#say(`${name} is transferring its replicas…`);
      await this.#change({ remove: [name] });
    }
    this.#say(`${name} has left the region. Stopping its process…`);
    await this.#chaos.process('remove', name);
    this.#say(`${name} was drained and removed.`);
  }

  async #change(change: Change): Promise<void> {
    const db = await this.#databases.ofRegion(this.#region);
    await db.changeMembers(change);
  }
}
