import { randomUUID } from 'node:crypto';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { OpenRequests } from '@skerry/node';
import { HttpError } from '../../http/problem.ts';
import { readParameters } from '../../http/parameters.ts';
import type { Metrics } from '../metrics.ts';
import type { StatusPolls } from '../status-polls.ts';
import { EventLog, isUnsettled, observeEveryMs, type Observation } from './events.ts';
import { ConsoleFiles } from './files.ts';
import { MetricsHistory, sampleEveryMs } from './history.ts';
import { Percentiles } from './percentiles.ts';

export interface PageOptions {
  readonly metrics: Metrics;
  readonly requests: OpenRequests;
  readonly files?: ConsoleFiles;
}

/**
 * The page loads code only from this node, and cannot turn text into code. `connect-src` cannot list the cluster's nodes: a policy is
 * fixed when the page loads, and the page must reach nodes that join later, even after this node has failed.
 */
const contentSecurityPolicy = [
  "default-src 'none'",
  // Automerge, which reads documents, uses WebAssembly.
  "script-src 'self' 'wasm-unsafe-eval'",
  "style-src 'self'",
  "img-src 'self'",
  'connect-src http: https: ws: wss:',
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

/** Serves the console's page at `/`, its assets, and the samples for its charts. */
export function addPageRoutes(app: FastifyInstance, options: PageOptions): void {
  const { metrics, requests, files = new ConsoleFiles() } = options;
  const history = new MetricsHistory(metrics.sources, new Percentiles(() => requests.latencies.entries()));
  app.addHook('onListen', async () => history.start());
  app.addHook('preClose', async () => history.stop());
  app.get('/admin/history', async ({ url }) => {
    const { after = '0' } = readParameters(url, ['after']);
    if (!/^\d{1,15}$/.test(after))
      throw new HttpError('BAD_REQUEST', 'after: must be a Unix timestamp in milliseconds');
    return { everyMs: sampleEveryMs, samples: history.since(Number(after)) };
  });
  // The page is public because it contains no data. Its API requests carry the token.
  const publicRoute = { config: { isPublic: true } };
  app.get('/', publicRoute, async (request, reply) => {
    reply
      .header('content-security-policy', contentSecurityPolicy)
      .header('referrer-policy', 'no-referrer')
      .header('cross-origin-opener-policy', 'same-origin');
    return send(request, reply, { files, name: 'index.html' });
  });
  app.get<{ Params: { name: string } }>('/assets/:name', publicRoute, async (request, reply) => {
    // An asset's name contains a hash of its content.
    reply.header('cache-control', 'public, max-age=31536000, immutable');
    return send(request, reply, { files, name: `assets/${request.params.name}` });
  });
}

/** Serves the events for the console's timeline. The returned function tells `/status` whether there are new events to fetch. */
export function addEventRoutes(
  app: FastifyInstance,
  polls: StatusPolls,
  observe: () => Observation,
): () => { readonly run: string; readonly id: number } {
  // Event ids start again at 1 in each run of the process.
  const run = randomUUID();
  const log = new EventLog(performance.now());
  app.addHook('onListen', async () =>
    polls.add(observeEveryMs, () => {
      const observation = observe();
      log.observe(observation, performance.now());
      if (isUnsettled(observation)) polls.wake();
    }),
  );
  app.get('/admin/events', async ({ url }) => {
    const { after = '0' } = readParameters(url, ['after']);
    if (!/^\d{1,15}$/.test(after)) throw new HttpError('BAD_REQUEST', 'after: must be the id of an event');
    return { run, events: log.since(Number(after), performance.now()) };
  });
  return () => ({ run, id: log.lastId });
}

async function send(
  request: FastifyRequest,
  reply: FastifyReply,
  { files, name }: { readonly files: ConsoleFiles; readonly name: string },
): Promise<FastifyReply> {
  const compressed = /\bgzip\b/.test(String(request.headers['accept-encoding'] ?? ''));
  const file = await files.read(name, { compressed });
  if (file === null) {
    reply.header('cache-control', 'no-store');
    throw new HttpError(
      'NOT_FOUND',
      name === 'index.html' ? 'the console has not been built: run npm run build' : name,
    );
  }
  if (compressed) reply.header('content-encoding', 'gzip');
  return reply.header('vary', 'Accept-Encoding, Origin').type(file.type).send(file.bytes);
}
