import { randomUUID } from 'node:crypto';
import { noKey, sessionGrant, type LeaseInfo, type LeasesAnswer, type LeasesOperation } from '@skerry/api';
import { checkDatacenter, confirmed, contactOf, readHeaders, type ConsulRequest, type Reply } from './endpoint.ts';
import { ConsulError } from './errors.ts';
import type { Json } from './json-output.ts';
import { parseReadOptions, type ReadOptions } from './read-options.ts';
import { detailsOf, parseSession, settingsOf } from './session-body.ts';
import { leaseOf, leasePrefix, sessionIdOf, sessionIdProblem } from './session-id.ts';

const bodyBytesMax = 16 * 1_024;
const listBytesMax = 64 * 1_024 * 1_024;
/** The JSON of a session without its description. */
const sessionBytes = 256;

type Selection = Pick<LeasesOperation, 'name' | 'prefix' | 'limit'>;

export async function createSession(request: ConsulRequest): Promise<Reply> {
  const { host, node } = request;
  const fields = parseSession(await request.body(bodyBytesMax));
  checkDatacenter(request);
  const { settings, ttlMs } = settingsOf(fields, [host.node, ...host.members().map((member) => member.node)]);
  const id = randomUUID();
  await node.write('lease', sessionGrant(leaseOf(id), settings, ttlMs));
  return { json: { ID: id } };
}

export async function destroySession(request: ConsulRequest): Promise<Reply> {
  await request.node.writeLease({ kind: 'leaseRevoke', lease: leaseOf(idOf(request)), key: noKey });
  return { json: true };
}

export async function renewSession(request: ConsulRequest): Promise<Reply> {
  const id = idOf(request);
  const notFound = (): ConsulError => new ConsulError(404, `Session id '${id}' not found`);
  if (!(await request.node.writeLease({ kind: 'leaseKeepAlive', lease: leaseOf(id), key: noKey }))) throw notFound();
  const { entries } = await request.node.read('leases', {
    kind: 'leases',
    ...oneSession(id),
    after: '',
    consistent: true,
  });
  const json = entries.flatMap(sessionJson);
  if (json.length === 0) throw notFound();
  return { json };
}

export function getSession(request: ConsulRequest): Promise<Reply> {
  const options = parseReadOptions(request.query);
  const id = withReadHeaders(() => idOf(request));
  return read(request, oneSession(id), { options });
}

export function listSessions(request: ConsulRequest): Promise<Reply> {
  const options = parseReadOptions(request.query);
  withReadHeaders(() => checkDatacenter(request));
  return read(request, allSessions(request), { options });
}

export function listNodeSessions(request: ConsulRequest): Promise<Reply> {
  const options = parseReadOptions(request.query);
  if (request.rest === '') throw new ConsulError(400, 'Missing node name');
  withReadHeaders(() => checkDatacenter(request));
  return read(request, allSessions(request), { options, ofNode: request.rest });
}

async function read(
  { host, node }: ConsulRequest,
  selection: Selection,
  { options, ofNode }: { readonly options: ReadOptions; readonly ofNode?: string },
): Promise<Reply> {
  const operation = { kind: 'leases', ...selection, after: '' } as const;
  if (options.index > 0) {
    node.whenLimited('delay');
    await node.block(
      { ...operation, limit: 0, consistent: false, waitAbove: options.index },
      options.waitMs,
      () => true,
    );
  }
  const contact = contactOf(host, options);
  const json: Json[] = [];
  let heldBytes = 0;
  // A later page can show a newer state. The index is that of the first, so that the next query misses no change.
  let index: number | null = null;
  for (let after: string | null = ''; after !== null;) {
    const page: LeasesAnswer = await node.read('leases', { ...operation, after, consistent: contact === confirmed });
    index ??= page.sessionIndex;
    after = selection.prefix ? page.next : null;
    for (const entry of page.entries) {
      if (entry.session === undefined || (ofNode !== undefined && detailsOf(entry.session).node !== ofNode)) continue;
      json.push(...sessionJson(entry));
      heldBytes += sessionBytes + entry.session.description.length;
    }
    if (heldBytes > listBytesMax) throw new ConsulError(413, `The list of sessions exceeds ${listBytesMax} bytes`);
  }
  return { headers: readHeaders(index ?? 1, contact), json, heldBytes };
}

function allSessions({ host }: ConsulRequest): Selection {
  return { name: leasePrefix, prefix: true, limit: host.limits().listLimitMax };
}

function oneSession(id: string): Selection {
  return { name: leaseOf(id), prefix: false, limit: 0 };
}

/** Empty for a lease that is not a session. */
function sessionJson({ lease, session }: LeaseInfo): Json[] {
  if (session === undefined) return [];
  const { name, node, lockDelayNs, ttl, checks } = detailsOf(session);
  return [
    {
      ID: sessionIdOf(lease),
      Name: name,
      Node: node,
      LockDelay: BigInt(lockDelayNs),
      Behavior: session.behavior,
      TTL: ttl,
      NodeChecks: checks,
      ServiceChecks: null,
      CreateIndex: session.createIndex,
      ModifyIndex: session.createIndex,
    },
  ];
}

function idOf(request: ConsulRequest): string {
  if (request.rest === '') throw new ConsulError(400, 'Missing session');
  checkDatacenter(request);
  const problem = sessionIdProblem(request.rest);
  if (problem !== null) throw new ConsulError(500, problem);
  return request.rest;
}

/** Consul sends the headers of a read even when its servers reject the read. */
function withReadHeaders<T>(check: () => T): T {
  try {
    return check();
  } catch (error) {
    if (!(error instanceof ConsulError) || error.status !== 500) throw error;
    throw new ConsulError(500, error.message, readHeaders(1, { hasLeader: false, stalenessMs: 0 }));
  }
}
