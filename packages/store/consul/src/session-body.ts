import { lockDelayMsMax, sessionDescriptionBytesMax, type SessionSettings } from '@skerry/api';
import { utf8Length } from '@skerry/base';
import { ConsulError, unsupported } from './errors.ts';
import { nsPerSecond, parseDuration, toMs } from './go-text.ts';
import { JsonInput } from './json-input.ts';

/** The fields of `PUT /v1/session/create`. */
export interface SessionRequest {
  readonly name: string;
  /** Null selects the node that received the request. */
  readonly node: string | null;
  readonly behavior: string;
  readonly ttl: string;
  readonly lockDelayNs: bigint;
  readonly checks: readonly string[] | null;
}

/** The parts of a session that only this front end uses. The node stores them as the session's description. */
export interface SessionDetails extends Pick<SessionRequest, 'name' | 'ttl' | 'checks'> {
  readonly node: string;
  /** In decimal. */
  readonly lockDelayNs: string;
}

/** In Consul, this check ends a session when its node fails. Skerry accepts and ignores it. */
const defaultCheck = 'serfHealth';
const lockDelayNsDefault = 15n * nsPerSecond;
const ttlNsMin = 10n * nsPerSecond;
const ttlNsMax = 24n * 3_600n * nsPerSecond;

export function parseSession(body: Uint8Array): SessionRequest {
  const input = JsonInput.parse(body.length === 0 ? Buffer.from('{}') : body, 'Request decode failed');
  const { Name, Node, Behavior, TTL, LockDelay, Checks, NodeChecks, ServiceChecks } = input.fields(
    {
      Name: (field) => field.string(),
      Node: (field) => (field.isNull ? null : field.string()),
      Behavior: (field) => field.string('structs.SessionBehavior'),
      TTL: (field) => field.string(),
      // Consul parses the delay after all other fields.
      LockDelay: (field) => field,
      Checks: checksOf,
      NodeChecks: (field) => (field.isMissing ? [defaultCheck] : checksOf(field)),
      ServiceChecks: (field) => field.items('[]structs.ServiceCheck'),
    },
    { goType: 'structs.Session', path: '', strict: false },
  );
  const lockDelayNs = lockDelayOf(LockDelay);
  if (ServiceChecks.length > 0 || [...(Checks ?? []), ...(NodeChecks ?? [])].some((check) => check !== defaultCheck))
    throw unsupported('health checks on a session; give the session a TTL instead');
  return { name: Name, node: Node, behavior: Behavior, ttl: TTL, lockDelayNs, checks: Checks ?? NodeChecks };
}

/** Validates a request in Consul's order. `nodes` are the members of the region, the receiving node first. */
export function settingsOf(
  request: SessionRequest,
  nodes: readonly string[],
): { readonly settings: SessionSettings; readonly ttlMs: number | null } {
  const { name, ttl, checks, lockDelayNs } = request;
  const node = request.node ?? nodes[0] ?? '';
  if (node === '') throw new ConsulError(500, 'Must provide Node');
  const behavior = request.behavior || 'release';
  if (behavior !== 'release' && behavior !== 'delete')
    throw new ConsulError(500, `Invalid Behavior setting '${behavior}'`);
  const ttlMs = ttlMsOf(ttl);
  if (!nodes.includes(node)) throw new ConsulError(500, 'Missing node registration');
  const description = JSON.stringify({
    name,
    node,
    ttl,
    checks,
    lockDelayNs: String(lockDelayNs),
  } satisfies SessionDetails);
  if (utf8Length(description) > sessionDescriptionBytesMax)
    throw new ConsulError(400, `The session's fields exceed ${sessionDescriptionBytesMax} bytes; shorten its name`);
  const lockDelayMs = Math.min(Math.max(0, toMs(lockDelayNs)), lockDelayMsMax);
  return { settings: { behavior, lockDelayMs, description }, ttlMs };
}

/** A native client can grant a session with any description, so this accepts everything. */
export function detailsOf({ description, lockDelayMs }: SessionSettings): SessionDetails {
  let stored: { readonly [Name in keyof SessionDetails]?: unknown } = {};
  try {
    stored = (JSON.parse(description) as object | null) ?? {};
  } catch {
    // The defaults below apply.
  }
  const text = (value: unknown): string => (typeof value === 'string' ? value : '');
  const lockDelayNs = text(stored.lockDelayNs);
  return {
    name: text(stored.name),
    node: text(stored.node),
    ttl: text(stored.ttl),
    checks: Array.isArray(stored.checks) ? stored.checks.map(text) : null,
    lockDelayNs: /^-?\d{1,19}$/.test(lockDelayNs) ? lockDelayNs : String(lockDelayMs * 1_000_000),
  };
}

function checksOf(input: JsonInput): string[] | null {
  return input.isNull ? null : input.items('[]string').map((check) => check.string());
}

function lockDelayOf(input: JsonInput): bigint {
  if (input.isNull) return lockDelayNsDefault;
  const { number } = input;
  const parsed = parseDuration(number === null ? input.string() : `${Math.trunc(number)}ns`);
  if ('problem' in parsed) throw input.error(parsed.problem);
  // Consul takes a small number as seconds, and any other as nanoseconds.
  return parsed.value >= 0n && parsed.value < 1_000n ? parsed.value * nsPerSecond : parsed.value;
}

function ttlMsOf(ttl: string): number | null {
  const parsed = parseDuration(ttl || '0');
  if ('problem' in parsed) throw new ConsulError(500, `Session TTL '${ttl}' invalid: ${parsed.problem}`);
  if (parsed.value === 0n) return null;
  if (parsed.value < ttlNsMin || parsed.value > ttlNsMax)
    throw new ConsulError(500, `Invalid Session TTL '${parsed.value}', must be between [10s=24h0m0s]`);
  return toMs(parsed.value);
}
