import type { Connection, ConnectionWatcher, UserProcess } from '@skerry/testing/internal';
import type { World } from '../world.ts';

/** A connection is alive if bytes have arrived this recently. Every default timeout for silence is longer. */
const aliveMs = 500;

/** Counts the dials of each client, and checks that neither end gives up a connection that carries bytes (I29). */
export class ConnectionChecker implements ConnectionWatcher {
  readonly #world: World;
  readonly #fail: (invariant: string, message: string) => void;
  /** The clients under observation, with their unclosed connections to the region. */
  readonly #clients: Map<UserProcess, { readonly name: string; readonly open: Set<Connection>; dialCount: number }> =
    new Map();

  constructor(world: World, fail: (invariant: string, message: string) => void) {
    this.#world = world;
    this.#fail = fail;
  }

  add(process: UserProcess, name: string): void {
    this.#clients.set(process, { name, open: new Set(), dialCount: 0 });
  }

  /** Ends the observation. Call it before the clients close their connections on purpose. */
  stop(): void {
    this.#clients.clear();
  }

  /** Returns the client with the most dials since the last call. Only dials to running members count, because others delay no call. */
  takeMostDials(): { readonly name: string; readonly count: number } {
    let most = { name: '', count: 0 };
    for (const client of this.#clients.values()) {
      if (client.dialCount > most.count) most = { name: client.name, count: client.dialCount };
      client.dialCount = 0;
    }
    return most;
  }

  onDial(connection: Connection): void {
    const { process, machine } = connection;
    const client = this.#clients.get(process);
    if (client === undefined || !this.#world.machines.has(machine.name)) return;
    client.open.add(connection);
    if (machine.isUp && this.#world.members.has(machine.name)) client.dialCount++;
    if (machine.isUp) this.#world.trace.line(`${client.name} dials ${machine.name}`);
    if ((machine.cpu?.waitingConnectionCount ?? 0) >= 10) this.#world.sometimes.saw('connections queued at a node');
  }

  onClose(connection: Connection, by: 'client' | 'node', detail: string = ''): void {
    const { process, machine, to, from } = connection;
    const client = this.#clients.get(process);
    if (client?.open.delete(connection) !== true || !machine.isUp) return;
    // A node that is not a member, or no longer one, sends its clients away. It does not take them for dead.
    if (by === 'node' && (!connection.isAccepted || detail.includes('STOPPING'))) return;
    // A client may close a working connection in favor of another one.
    if (by === 'client' && [...client.open].some(({ isAccepted }) => isAccepted)) return;
    const silentMs = this.#world.queue.nowMs - (by === 'client' ? from : to).lastByteMs;
    if (silentMs >= aliveMs) return;
    const which = `the connection of ${client.name} to ${machine.name}`;
    this.#fail('I29', `the ${by} closed ${which}, although bytes had arrived ${Math.round(silentMs)} ms before`);
  }
}
