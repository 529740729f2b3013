import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isName } from '@skerry/base';
import { request } from '@skerry/sockets';
import type { FastifyInstance } from 'fastify';
import { z } from 'zod';
import { readJson } from '../../http/json.ts';
import { HttpError } from '../../http/problem.ts';

/** The fields that this node reads from `dev.json`, which `skerry dev` keeps next to its nodes' data directories. */
const stateSchema = z.object({
  format: z.literal(1),
  control: z.object({ url: z.url({ protocol: /^http$/, hostname: /^127\.0\.0\.1$/ }), token: z.string() }),
  replication: z.int().optional(),
  regions: z.array(
    z.object({
      name: z.string(),
      nodes: z.array(
        z.object({
          name: z.string(),
          state: z.enum(['running', 'paused', 'stopped', 'crashed']),
          admin: z.string(),
          client: z.string(),
          added: z.literal(true).optional(),
        }),
      ),
    }),
  ),
});
type DevState = z.infer<typeof stateSchema>;

const name = z.string().refine(isName, 'must be a valid name');
const commandSchema = z.union([
  z.strictObject({ action: z.enum(['kill', 'restart', 'pause', 'resume', 'remove']), node: name }),
  z.strictObject({ action: z.literal('add'), region: name }),
]);
/** The supervisor's response to `add`: a new process that has yet to be added as a member. */
const startedSchema = z.object({
  started: z.object({ node: name, peerUrl: z.string(), clientUrl: z.string(), adminUrl: z.string() }),
});

const commandTimeoutMs = 15_000;

/**
 * Forwards the console's commands to the supervisor that owns the processes of a dev cluster. The supervisor accepts
 * commands only with the token in its state file, which a node reads only if fault injection is enabled.
 */
export function addDevRoutes(
  app: FastifyInstance,
  { dataFolder, faultInjection }: { readonly dataFolder: string; readonly faultInjection: boolean },
): void {
  const requireDev = async (path: string): Promise<DevState> => {
    const state = faultInjection ? await readState(dataFolder) : null;
    if (state === null) throw new HttpError('FAULT_INJECTION_OFF', path);
    return state;
  };
  app.get('/chaos/nodes', async () => {
    const { regions, replication = 0 } = await requireDev('/chaos/nodes');
    const nodes = regions.flatMap((region) => region.nodes.map((node) => ({ ...node, region: region.name })));
    return { nodes, replication };
  });
  app.post('/chaos/nodes', async ({ headers, body }) => {
    const { control } = await requireDev('/chaos/nodes');
    const command = readJson(headers['content-type'], body, commandSchema);
    const response = await request(control.url, {
      method: 'POST',
      headers: { authorization: `Bearer ${control.token}` },
      body: JSON.stringify(command),
      signal: AbortSignal.timeout(commandTimeoutMs),
    });
    if (!response.ok) throw new HttpError('BAD_REQUEST', await response.text());
    return { status: 'ok', ...(command.action === 'add' ? startedSchema.parse(await response.json()) : {}) };
  });
}

/** Returns null if the supervisor's state file is missing or invalid. */
async function readState(dataFolder: string): Promise<DevState | null> {
  try {
    const text = await readFile(join(dataFolder, '..', 'dev.json'), 'utf8');
    return stateSchema.safeParse(JSON.parse(text)).data ?? null;
  } catch {
    return null;
  }
}
