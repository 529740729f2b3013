// Removes servers from JetStream's meta group, the Raft group of all servers that decides where streams and consumers are.
import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import type { NatsConnection } from '@nats-io/transport-node';
import { messageOf } from '@skerry/base';
import { connect } from './connect.ts';
import { connectionTo, withoutCredentials, type NatsTls } from './server-address.ts';

export interface MetaGroupAccess {
  /** Running servers, with the credentials of a user of the system account. */
  readonly servers: readonly string[];
  readonly tls: NatsTls;
  readonly signal: AbortSignal;
}

const notMember = 10044;
/** Only a leader responds, and an election after a restart can take 20 seconds. */
const attemptsMax = 15;
const attemptMs = 2_000;
const peerIdDigits = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';

/** Resolves to false if the server was no member. Rejects if no leader accepts the removal. */
export async function removeFromMetaGroup(name: string, access: MetaGroupAccess): Promise<boolean> {
  const connection = await connectToAny(access);
  try {
    const request = JSON.stringify({ peer: name, peer_id: peerIdOf(name) });
    for (let attempt = 1; ; attempt++) {
      const { error } = await connection.request('$JS.API.SERVER.REMOVE', request, { timeout: attemptMs }).then(
        (response) => response.json<{ error?: { err_code?: number; description: string } }>(),
        () => ({
          error: { err_code: 0, description: 'JetStream has no leader, which needs a majority of all its servers' },
        }),
      );
      if (error === undefined || error.err_code === notMember) return error === undefined;
      if (attempt === attemptsMax) throw new Error(error.description);
      await delay(attemptMs, undefined, { signal: access.signal });
    }
  } finally {
    await connection.close();
  }
}

/** A server that has restarted knows an absent member only by this hash of its name. */
function peerIdOf(name: string): string {
  const hash = createHash('sha256').update(name).digest().subarray(0, 8);
  return Array.from(hash, (byte) => peerIdDigits[byte % peerIdDigits.length]).join('');
}

async function connectToAny({ servers, tls, signal }: MetaGroupAccess): Promise<NatsConnection> {
  const problems = [];
  for (const server of servers) {
    signal.throwIfAborted();
    try {
      return await connect({ ...connectionTo(server, tls), timeout: 10_000, ignoreClusterUpdates: true });
    } catch (error) {
      problems.push(`${withoutCredentials(server)}: ${messageOf(error)}`);
    }
  }
  throw new Error(`no NATS server accepts a connection (${problems.join('; ')})`);
}
