import { subscribe } from 'node:diagnostics_channel';
import { pathToFileURL } from 'node:url';
import type { Client, ConnectOptions, Lease } from '@skerry/client';
import { rolloutKeys } from '@skerry/delivery-records';
import type * as recipes from '@skerry/recipes';
import { inParallel } from '../../scenarios/lib/in-parallel.ts';
import { pause } from '../../support/harness/until.ts';
import { keyOf } from '../lib/keys.ts';
import type { Target } from '../sessions/session.ts';
import { censusOf, type InstanceState } from './counting.ts';
import type { ExpiryLoad, ProbeLoad, ProbeOutcome, RegistrationLoad, RegistrationOrder } from './orders.ts';
import { connectWithOwnClock } from './own-clock.ts';

// Registered instances, the probe and expiring leases in the Node generator. `go-generator/registered.go` is the
// counterpart for etcd.

type Servers = Omit<Target, 'connections'>;

/** The size of an instance's report. */
const report = 'r'.repeat(256);
/** These delays are those of `@skerry/config`. */
const retryMsMin = 500;
const retryMsMax = 10_000;
const revokeMsMax = 1_000;

const states: InstanceState[] = [];
let stopProbe: (() => Promise<ProbeOutcome>) | null = null;
let granter: Client | null = null;
let dials = 0;
// Node announces every outgoing socket here, so the count does not depend on the release of the client.
subscribe('net.client.socket', () => dials++);

export async function respond(order: RegistrationOrder): Promise<unknown> {
  switch (order.order) {
    case 'register':
      void startInstances(order.target, order.registration);
      return null;
    case 'census':
      return { ...censusOf(states, order), dials };
    case 'start-probe':
      stopProbe = await startProbe(order.target, order.probe);
      return null;
    case 'stop-probe':
      return stopProbe?.();
    case 'grant':
      granter = await open(order.target);
      await grant(granter, order.expiry);
      return null;
    case 'expired':
      return (await granter?.list(order.expiry.prefix, { limit: 1 }))?.entries.length === 0;
  }
}

function open(target: Servers, options: Partial<ConnectOptions> = {}): Promise<Client> {
  return connectWithOwnClock(target, { endpoints: target.endpoints, ...target.credentials, ...options });
}

interface InstanceKeys {
  readonly watched: string;
  readonly report: string;
}

/** A restricted token may write only real reports. Otherwise, the keys are the same as for etcd. */
function keysOf({ instanceAccess }: Servers, index: number): InstanceKeys {
  if (instanceAccess === undefined) return { watched: 'rollout/current', report: `instances/${keyOf(index)}` };
  const keys = rolloutKeys(instanceAccess.prefix);
  return { watched: keys.current, report: keys.report(String(index)) };
}

async function startInstances(target: Servers, load: RegistrationLoad): Promise<void> {
  await inParallel({ count: load.instances, open: load.starting }, async (offset) => {
    const index = load.first + offset;
    const at = index % target.endpoints.length;
    const endpoints = [...target.endpoints.slice(at), ...target.endpoints.slice(0, at)];
    const options = {
      endpoints: load.hasOneEndpoint ? endpoints.slice(0, 1) : endpoints,
      ...(target.instanceAccess && { accessToken: target.instanceAccess.accessToken }),
    };
    let db: Client | null = null;
    for (let retries = 0; db === null; retries++) db = await open(target, options).catch(() => backOff(retries));
    const instance = new RegisteredInstance(db, keysOf(target, index), load.ttlMs);
    states.push(instance.state);
    await new Promise<void>((onRegistered) => void instance.run(onRegistered));
  });
}

async function backOff(retries: number): Promise<null> {
  await pause(Math.min(retryMsMax, retryMsMin * 2 ** retries) * (1 + Math.random()));
  return null;
}

/** Makes the calls of a registration of `@skerry/config`: a watch, a lease and a report, and all again after a loss. */
class RegisteredInstance {
  readonly state: InstanceState = { hasJoined: false, confirmedMs: 0, lostMs: 0 };
  readonly #db: Client;
  readonly #keys: InstanceKeys;
  readonly #ttlMs: number;

  constructor(db: Client, keys: InstanceKeys, ttlMs: number) {
    this.#db = db;
    this.#keys = keys;
    this.#ttlMs = ttlMs;
  }

  async run(onRegistered: () => void): Promise<never> {
    for (let retries = 0; ; retries++) {
      const ended = new AbortController();
      const lease = await this.#watchAndLease(ended.signal).catch(() => null);
      if (lease !== null) {
        await this.#hold(lease, onRegistered).catch(() => {});
        Object.assign(this.state, { confirmedMs: 0, lostMs: Date.now() });
        retries = 0;
      }
      ended.abort();
      if (lease !== null) await Promise.race([lease.revoke().catch(() => {}), pause(revokeMsMax)]);
      await backOff(retries);
    }
  }

  async #watchAndLease(signal: AbortSignal): Promise<Lease> {
    await new Promise<void>((onLoaded, onError) => {
      const follow = async (): Promise<void> => {
        for await (const { reset } of this.#db.watch(this.#keys.watched, { cursor: '', as: 'bytes', signal }))
          if (reset === 'last') onLoaded();
      };
      follow().catch(onError);
    });
    return this.#db.lease(this.#ttlMs, { key: this.#keys.report, signal });
  }

  /** Ends when the lease is lost. */
  async #hold(lease: Lease, onRegistered: () => void): Promise<void> {
    const options = { lease: lease.id, failover: false, signal: lease.lost };
    for (let retries = 0; !(await this.#db.set(this.#keys.report, report, options)).valid; retries++)
      await backOff(retries);
    this.state.hasJoined = true;
    onRegistered();
    do this.state.confirmedMs = Date.now();
    while (await lease.renewed());
  }
}

/** Resolves to the function that stops the probe. */
async function startProbe(target: Servers, load: ProbeLoad): Promise<() => Promise<ProbeOutcome>> {
  const [holder, writer] = await Promise.all([open(target), open(target)]);
  // The recipe must come from the checkout of the client, because it recognizes that client's errors by their class.
  const library = new URL('../../recipes/dist/index.js', pathToFileURL(target.library ?? ''));
  const { lock } = (await import(library.href)) as typeof recipes;
  const hold = await lock(holder, load.lock, { ttlMs: load.ttlMs });
  const write = async (): Promise<ProbeOutcome['writes'][number]> => {
    const startMs = Date.now();
    const signal = AbortSignal.timeout(load.timeoutMs);
    const response = await writer.set('probe', String(startMs), { signal }).catch(() => null);
    return { startMs, endMs: response?.valid === true ? Date.now() : null };
  };
  const writes = [write()];
  await writes[0];
  const timer = setInterval(() => writes.push(write()), load.intervalMs);
  return async () => {
    clearInterval(timer);
    const outcome = { writes: await Promise.all(writes), isLockLost: !hold.held };
    await Promise.all([holder.close(), writer.close()]);
    return outcome;
  };
}

async function grant(db: Client, { prefix, leases, inFlight, expiresAtMs }: ExpiryLoad): Promise<void> {
  await inParallel({ count: leases, open: inFlight }, async (index) => {
    const key = prefix + keyOf(index);
    const lease = await db.lease(expiresAtMs - Date.now(), { key });
    lease.stop();
    const { valid, outcome } = await db.set(key, report, { lease: lease.id });
    if (!valid) throw new Error(`a write ended as ${outcome}`);
  });
}
