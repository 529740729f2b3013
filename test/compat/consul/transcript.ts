import { Agent, request, type IncomingHttpHeaders } from 'node:http';
import type { Call } from './calls.ts';

export interface Exchange {
  readonly call: Call;
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** What one server responded to a sequence of calls. */
export interface Transcript {
  readonly exchanges: readonly Exchange[];
  /** The number of each session, by its ID. */
  readonly sessions: ReadonlyMap<string, number>;
}

const neverCreated = '00000000-0000-0000-0000-000000000002';
const uuids = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;
/** Indexes in JSON fields and in the text of a failed `check-index`. A longer number is a constant of the calls. */
const indexes = /(?<="(?:Create|Modify)Index":|current modify index |current modify index \d+ != )\d{1,12}\b/g;
const comparedHeaders = ['content-type', 'allow', 'location', 'x-consul-knownleader', 'x-consul-lastcontact'];

/** Sends the calls one after another over one connection. */
export async function record(port: number, calls: readonly Call[]): Promise<Transcript> {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const ids = new Map<number, string>();
  const modifyIndexes = new Map<string, number>();
  const fill = (text: string): string =>
    text
      .replaceAll(/<session (\d+)>/g, (_, number: string) => ids.get(Number(number)) ?? neverCreated)
      .replaceAll(/<index (\w*)>/g, (_, hex: string) => String(modifyIndexes.get(hex) ?? 0));
  const exchanges: Exchange[] = [];
  try {
    for (const call of calls) {
      const response = await send({ port, agent, method: call.method, path: fill(call.path) }, fill(call.body ?? ''));
      exchanges.push({ call, ...response });
      if (response.status !== 200) continue;
      if (call.creates !== undefined) ids.set(call.creates, (JSON.parse(response.body) as { ID: string }).ID);
      for (const { Key, ModifyIndex } of entriesIn(response.body))
        modifyIndexes.set(Buffer.from(Key).toString('hex'), ModifyIndex);
    }
  } finally {
    agent.destroy();
  }
  return { exchanges, sessions: new Map([...ids].map(([number, id]) => [id, number])) };
}

/**
 * One line for each response. Indexes are replaced by their rank and session IDs by their number, because each server
 * chooses its own. `X-Consul-Index` is only marked as present; {@link indexViolations} checks its value.
 */
export function normalize({ exchanges, sessions }: Transcript): string[] {
  const isSession = ({ call }: Exchange): boolean => call.path.startsWith('/v1/session/');
  const bodies = exchanges.map((exchange) => {
    const body = compact(exchange).replaceAll(uuids, (id) => (sessions.has(id) ? `session-${sessions.get(id)}` : id));
    return isSession(exchange) ? inCreationOrder(body) : body;
  });
  const ranksOf = (ofSessions: boolean): Map<string, number> => {
    const chosen = bodies.filter((_, at) => isSession(exchanges[at] as Exchange) === ofSessions);
    const seen = new Set(chosen.flatMap((body) => body.match(indexes) ?? []));
    return new Map([...seen].toSorted((a, b) => Number(a) - Number(b)).map((index, rank) => [index, rank]));
  };
  const [keyRanks, sessionRanks] = [ranksOf(false), ranksOf(true)];
  return exchanges.map((exchange, at) => {
    const { status, headers } = exchange;
    const ranks = isSession(exchange) ? sessionRanks : keyRanks;
    const body = (bodies[at] as string).replaceAll(indexes, (index) => (index === '0' ? '0' : `#${ranks.get(index)}`));
    const shown = comparedHeaders.flatMap((name) => (name in headers ? [`${name}=${String(headers[name])}`] : []));
    return [status, ...shown, ...('x-consul-index' in headers ? ['x-consul-index'] : []), body].join(' ');
  });
}

/** Describes the first calls to which the servers responded differently. */
export function differences(expected: Transcript, actual: Transcript, countMax = 5): string[] {
  const [wanted, found] = [normalize(expected), normalize(actual)];
  const where = (form: (line?: string) => string): number[] =>
    [...wanted.keys()].filter((at) => form(wanted[at]) !== form(found[at]));
  // One difference can shift all later ranks, so differences in anything else are reported first.
  const apartFromRanks = where((line = '') => line.replaceAll(/#\d+/g, '#'));
  return (apartFromRanks.length > 0 ? apartFromRanks : where((line = '') => line)).slice(0, countMax).map((at) => {
    const { method, path, body = '' } = (expected.exchanges[at] as Exchange).call;
    const lines = [`call ${at}: ${method} ${path} ${body}`, `expected ${wanted[at]}`, `received ${found[at]}`];
    return lines.map((line) => line.replaceAll(/(x|eHh4|h4eH|Hh4e|4eHh){20,}/g, '…')).join('\n');
  });
}

/** Reads whose result differs from the previous result of the same path, although `X-Consul-Index` did not rise. */
export function indexViolations({ exchanges }: Transcript): string[] {
  const last = new Map<string, { readonly body: string; readonly index: number }>();
  return exchanges.flatMap((exchange, at) => {
    const { call, status, headers } = exchange;
    if (headers['x-consul-index'] === undefined || status === 500) return [];
    const [path = '', query = ''] = call.path.split('?');
    const shape = [path, ...query.split('&').filter((part) => /^(recurse|keys|raw|sep)/.test(part))].join(' ');
    const [before, now] = [last.get(shape), { body: compact(exchange), index: Number(headers['x-consul-index']) }];
    last.set(shape, now);
    const isValid = now.index > (before === undefined || before.body === now.body ? 0 : before.index);
    return isValid ? [] : [`call ${at}: GET ${call.path} has index ${now.index} after ${before?.index}`];
  });
}

/** Removes the white space between JSON tokens. Parsing would round 64-bit flags. */
function compact({ headers, body }: Exchange): string {
  if (headers['content-type'] !== 'application/json') return body;
  return body.replaceAll(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g, (_, text: string | undefined) => text ?? '');
}

/** Both servers list sessions in the order of their random IDs. */
function inCreationOrder(body: string): string {
  if (!body.startsWith('[{')) return body;
  const numberOf = (session: string): number => Number(/session-(\d+)/.exec(session)?.[1]);
  const sessions = body.slice(2, -2).split('},{');
  return `[{${sessions.toSorted((a, b) => numberOf(a) - numberOf(b)).join('},{')}}]`;
}

interface Entry {
  readonly Key: string;
  readonly ModifyIndex: number;
}

function entriesIn(body: string): readonly Entry[] {
  if (!body.includes('"LockIndex"')) return [];
  const json = JSON.parse(body) as Entry[] | { Results: { KV: Entry }[] };
  return Array.isArray(json) ? json : json.Results.map(({ KV }) => KV);
}

function send(
  options: { readonly port: number; readonly agent: Agent; readonly method: string; readonly path: string },
  body: string,
): Promise<Omit<Exchange, 'call'>> {
  return new Promise((resolve, reject) => {
    const headers = { 'content-length': Buffer.byteLength(body) };
    const sent = request({ ...options, host: '127.0.0.1', headers }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('error', reject);
      response.on('data', (chunk: string) => (text += chunk));
      response.on('end', () => resolve({ status: response.statusCode ?? 0, headers: response.headers, body: text }));
    });
    sent.on('error', (cause) =>
      reject(new Error(`no response to ${options.method} ${options.path} ${body}`, { cause })),
    );
    sent.end(body);
  });
}
