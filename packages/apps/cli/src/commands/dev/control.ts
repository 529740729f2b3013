import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, Server } from 'node:http';
import { listen, makeServer, request } from '@skerry/sockets';
import { CliError, exitCode } from '@skerry/processes';
import type { DevState } from '../../shared/cluster/dev-state.ts';
import { nodeActions, type NodeAction } from './supervisor.ts';

/**
 * A request to the supervisor of a dev cluster. `add` starts a new process, which waits to be added as a member.
 * `remove` stops a process that is no longer a member.
 */
export type ControlRequest =
  | { readonly action: NodeAction | 'remove'; readonly node: string }
  | { readonly action: 'add'; readonly region: string };

/** A started node, with the addresses that `member add` needs. */
export interface StartedNode {
  readonly node: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
  readonly adminUrl: string;
}

/** `started` is set in the response to `add`. */
export interface ControlAnswer {
  readonly started?: StartedNode;
}

const orderBytesMax = 4_096;

/**
 * Serves control requests from other terminals on a free loopback port. A request needs the token from the state file,
 * so a web page in a local browser cannot send one.
 */
export async function startControl(
  handle: (order: ControlRequest) => Promise<ControlAnswer>,
): Promise<{ server: Server; control: DevState['control'] }> {
  const token = randomBytes(24).toString('hex');
  const server = makeServer((request, response) => {
    answer(request, token, handle).then(
      (body) => response.writeHead(200, { 'content-type': 'application/json' }).end(body),
      (error: unknown) => {
        const refused = error instanceof CliError && error.code === exitCode.refused;
        response.writeHead(refused ? 409 : 400, { 'content-type': 'text/plain' }).end((error as Error).message);
      },
    );
  });
  const port = await listen(server, { host: '127.0.0.1', port: 0 });
  return { server, control: { url: `http://127.0.0.1:${port}/`, token } };
}

async function answer(
  request: IncomingMessage,
  token: string,
  handle: (order: ControlRequest) => Promise<ControlAnswer>,
): Promise<string> {
  if (request.method !== 'POST' || !sameToken(request.headers.authorization ?? '', `Bearer ${token}`))
    throw new CliError('not allowed');
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request) {
    bytes += (chunk as Buffer).length;
    if (bytes > orderBytesMax) throw new CliError('the request is too large');
    chunks.push(chunk as Buffer);
  }
  return JSON.stringify(await handle(parseOrder(Buffer.concat(chunks).toString('utf8'))));
}

function parseOrder(text: string): ControlRequest {
  const raw = JSON.parse(text) as Record<string, unknown>;
  const { action: given, node, region } = raw;
  if (given === 'add' && typeof region === 'string') return { action: given, region };
  const action = given === 'remove' ? given : nodeActions.find((name) => name === given);
  if (action === undefined || typeof node !== 'string') throw new CliError('invalid control request');
  return { action, node };
}

function sameToken(given: string, wanted: string): boolean {
  const a = Buffer.from(given);
  const b = Buffer.from(wanted);
  return a.length === b.length && timingSafeEqual(a, b);
}

/** Sends a request to the supervisor that wrote `state`, and resolves once it has been carried out. */
export async function sendControlRequest(state: DevState, order: ControlRequest): Promise<ControlAnswer> {
  let response: Response;
  try {
    response = await request(state.control.url, {
      method: 'POST',
      headers: { authorization: `Bearer ${state.control.token}` },
      body: JSON.stringify(order),
    });
  } catch (error) {
    throw new CliError(`the dev cluster is not responding: ${String((error as Error).cause ?? error)}`);
  }
  if (response.ok) return (await response.json()) as ControlAnswer;
  throw new CliError(await response.text(), response.status === 409 ? exitCode.refused : exitCode.failure);
}
