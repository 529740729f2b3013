import { nodeId, unlimitedWait } from '@skerry/base';
import type { Client } from '@skerry/client';
import { request } from '@skerry/sockets';
import { Command } from 'commander';
import { CliError, exitCode, type ExitCode } from '@skerry/processes';
import type { CallOptions } from '../../shared/cluster/call-options.ts';
import { readCredentials, type Credentials } from '../../shared/cluster/credentials.ts';
import {
  readRunningDevState,
  requireRunningDevState,
  type DevNodeState,
  type DevState,
} from '../../shared/cluster/dev-state.ts';
import { sendControlRequest } from '../dev/control.ts';
import { devCluster } from '../dev/layout.ts';
import { isRunning, untilSettled } from './settled.ts';
import { nodeActions, type NodeAction } from '../dev/supervisor.ts';
import { withLogin } from '../../shared/login/login-token.ts';
import { formatJson, visible } from '../../shared/output/format.ts';
import type { OutputFormat } from '../../shared/output/format.ts';
import { explainingWait } from '../../shared/base/wait-notice.ts';
import { Spinner } from '../../shared/output/spinner.ts';
import { onRun, withOutput, type CliContext } from '../../shared/invocation/command.ts';
import {
  credentialsFor,
  credentialsIn,
  dataDirOf,
  resolveCluster,
  resolveOutput,
} from '../../shared/invocation/settings.ts';

interface ChaosFlags {
  readonly cluster?: string;
  readonly data?: string;
  readonly output?: OutputFormat;
  readonly wait: boolean;
}

/** The past tense of each action, for the output. */
const pastTense: Readonly<Record<NodeAction, string>> = {
  kill: 'killed',
  restart: 'restarted',
  rebuild: 'rebuilt',
  pause: 'paused',
  resume: 'resumed',
};

/** After these actions, the command waits for the nodes to recover. */
const reviving: ReadonlySet<NodeAction> = new Set<NodeAction>(['restart', 'rebuild', 'resume']);
const settledTimeoutMs = 60_000;

const descriptions: Readonly<Record<NodeAction, string>> = {
  kill: 'kill nodes (SIGKILL); they stay down until restarted',
  restart: 'restart nodes with their existing data, or start nodes that are down',
  rebuild:
    "move the nodes' data aside and restart them, so that they rebuild from their peers, or else from other regions",
  pause: 'pause nodes (SIGSTOP); their connections stay open but they do not respond',
  resume: 'resume paused nodes (SIGCONT)',
};

export function chaosCommand(context: CliContext): Command {
  const chaos = new Command('chaos');
  chaos.addHelpText(
    'after',
    `
Each command prints what it did. Commands that start nodes or heal links wait until those work again, unless you pass
--no-wait. A rebuild also waits until the region votes again, if a majority of the voting regions can admit it.
Nodes of several regions are rebuilt one region after another.

Other regions relay the traffic of a cut link between two regions. To isolate a region, cut each of its links.

Examples:
  skerry chaos kill region-1-2 region-1-3
  skerry chaos cut region-1-1 region-1-2
  skerry chaos cut region-1 region-2
  skerry chaos heal
  skerry chaos stop-region region-1
  skerry chaos add-node region-1`,
  );
  for (const action of nodeActions) {
    const command = withData(new Command(action))
      .description(descriptions[action])
      .argument('<node...>', 'node names, such as region-1-2');
    chaos.addCommand(
      onRun<ChaosFlags>(context, command, async (flags, names) => {
        const report = reporterFor(flags, context);
        const state = requireRunning(flags, context);
        const isRebuild = action === 'rebuild';
        const groups = isRebuild ? byRegion(state, names) : [names];
        for (const group of groups) {
          for (const node of group) {
            await sendControlRequest(state, { action, node });
            if (!reviving.has(action)) report(pastTense[action], [node]);
          }
          if (!reviving.has(action)) continue;
          const wait = flags.wait || group !== groups.at(-1);
          const then = (): void => report(pastTense[action], group);
          const code = await waitFor(group, { flags: { ...flags, wait }, context, isRebuild, then });
          if (code !== exitCode.valid) return code;
        }
        return exitCode.valid;
      }),
    );
  }
  const cut = withData(new Command('cut'))
    .description('cut the network link, in both directions, between two nodes of a region or between two regions')
    .argument('<one>', 'node or region, such as region-1-1 or region-1')
    .argument('<other>');
  chaos.addCommand(
    onRun<ChaosFlags>(context, cut, async (flags, [a = '', b = '']) => {
      const report = reporterFor(flags, context);
      const state = requireRunning(flags, context);
      await setCut(state, { pair: [a, b], cut: true, credentials: context.credentials });
      report('cut', [a, b]);
      return exitCode.valid;
    }),
  );
  const heal = withData(new Command('heal'))
    .description('restore the link between two nodes or two regions; without arguments, restore all links')
    .argument('[one]')
    .argument('[other]');
  chaos.addCommand(
    onRun<ChaosFlags>(context, heal, async (flags, [a, b]) => {
      const state = requireRunning(flags, context);
      if (a !== undefined && b === undefined)
        throw new CliError('specify two nodes or two regions, or no arguments to heal all links');
      const report = reporterFor(flags, context);
      const pair = a !== undefined && b !== undefined ? ([a, b] as const) : null;
      const { credentials } = context;
      if (pair === null) await healAll(state, credentials);
      else await setCut(state, { pair, cut: false, credentials });
      const then = (): void => report('healed', pair ?? ['every cut']);
      return waitFor(nodesOf(state, pair), { flags, context, then });
    }),
  );
  for (const { name, description, affects, action } of regionActions) {
    const command = withData(new Command(name))
      .description(description)
      .argument('<region>', 'region name, such as region-1');
    chaos.addCommand(
      onRun<ChaosFlags>(context, command, async (flags, [region = '']) => {
        const state = requireRunning(flags, context);
        const report = reporterFor(flags, context);
        const names = findRegion(state, region)
          .filter(affects)
          .map((node) => node.name);
        await Promise.all(names.map((node) => sendControlRequest(state, { action, node })));
        const then = (): void => report(action === 'kill' ? 'killed' : 'started', names);
        return waitFor(reviving.has(action) ? names : [], { flags, context, then });
      }),
    );
  }
  chaos.addCommand(addNodeCommand(context));
  chaos.addCommand(removeNodeCommand(context));
  return chaos;
}

/** Regions are rebuilt one after another, because the voters could not admit a majority that has lost its data at once. */
function byRegion(state: DevState, names: readonly string[]): (readonly string[])[] {
  for (const name of names) findNode(state, name);
  const groups = state.regions.map(({ nodes }) => names.filter((name) => nodes.some((node) => node.name === name)));
  return groups.filter((group) => group.length > 0);
}

function addNodeCommand(context: CliContext): Command {
  const command = withData(new Command('add-node'))
    .description('start a new node in a region and add it as a member (like skerry member add)')
    .argument('<region>', 'region name, such as region-1');
  return onRun<ChaosFlags>(context, command, async (flags, [region = '']) => {
    const report = reporterFor(flags, context);
    const state = requireRunning(flags, context);
    const { started } = await sendControlRequest(state, { action: 'add', region });
    if (started === undefined) throw new CliError('the dev cluster did not report which node it started');
    const { node, ...urls } = started;
    const add = [{ ...urls, node: nodeId(node), learner: false, replica: null }];
    await withRegion(context, findRegion(state, region), (db) =>
      db.changeMembers({ add, remove: [], ...untilDone(context) }),
    );
    return waitFor([node], { flags, context, then: () => report('added', [node]) });
  });
}

function removeNodeCommand(context: CliContext): Command {
  const command = withData(new Command('remove-node'))
    .alias('rm-node')
    .description('drain and stop a node that add-node started (like skerry member drain)')
    .argument('<node>', 'node name, such as region-1-4');
  return onRun<ChaosFlags>(context, command, async (flags, [name = '']) => {
    const report = reporterFor(flags, context);
    const state = requireRunning(flags, context);
    if (findNode(state, name).added !== true)
      throw new CliError(
        `${name} is one of the cluster's initial nodes; only added nodes can be removed`,
        exitCode.refused,
      );
    const region = state.regions.find(({ nodes }) => nodes.some((node) => node.name === name));
    const others = region?.nodes.filter((node) => node.name !== name) ?? [];
    await withRegion(context, others, async (db) => {
      const { members } = db;
      if (!members.some(({ node }) => node === name)) return;
      await db.changeMembers({ add: [], remove: [nodeId(name)], ...untilDone(context) });
    });
    await sendControlRequest(state, { action: 'remove', node: name });
    report('removed', [name]);
    return exitCode.valid;
  });
}

function untilDone({ terminal }: CliContext): CallOptions {
  return { ...unlimitedWait, signal: terminal.interrupted };
}

async function withRegion(
  context: CliContext,
  nodes: readonly DevNodeState[],
  use: (db: Client) => Promise<void>,
): Promise<void> {
  const endpoints = nodes.filter(isRunning).map(({ client }) => client);
  const db = await context.connect(endpoints, context.terminal.interrupted, { failover: false });
  try {
    await use(db);
  } finally {
    await db.close({ force: true });
  }
}

/** Returns a function that prints an action and its targets. With JSON output, each call prints one document. */
function reporterFor(flags: ChaosFlags, { terminal }: CliContext): (what: string, names: readonly string[]) => void {
  const output = resolveOutput(flags, terminal.env);
  return (what, names) => {
    if (output === 'json') terminal.out(formatJson({ done: what, names }));
    else if (names.length === 0) terminal.out(`nothing to do: no node was ${what}\n`);
    else terminal.out(`${what} ${names.join(what === 'cut' || what === 'healed' ? ' and ' : ', ')}\n`);
  };
}

interface Waiting {
  readonly flags: ChaosFlags;
  readonly context: CliContext;
  readonly isRebuild?: boolean;
  /** Prints the result once the wait is over. */
  readonly then: () => void;
}

/** Waits until these nodes have recovered, unless `--no-wait` is set. */
async function waitFor(
  names: readonly string[],
  { flags, context, isRebuild = false, then }: Waiting,
): Promise<ExitCode> {
  const { terminal } = context;
  if (!flags.wait) {
    then();
    return exitCode.valid;
  }
  const dataDir = dataDirOf(flags.data, terminal.env);
  const spinner = new Spinner(terminal);
  let awaited = 'the nodes have not recovered yet';
  const settling = untilSettled(() => readRunningDevState(dataDir), names, {
    timeoutMs: settledTimeoutMs,
    signal: terminal.interrupted,
    credentials: context.credentials,
    isRebuild,
    onMissing: (what) => spinner.show(`Waiting: ${(awaited = what)}`),
  });
  const missing = await explainingWait(terminal, () => visible(awaited), settling).finally(() => spinner.end());
  then();
  if (missing === null) return exitCode.valid;
  terminal.err(`timeout after ${settledTimeoutMs / 1_000} s: ${visible(missing)}. Check the node's log\n`);
  return exitCode.timeout;
}

/** Returns the running nodes that `pair` names, directly or by region. If `pair` is null, returns all running nodes. */
function nodesOf(state: DevState, pair: readonly [string, string] | null): string[] {
  return state.regions.flatMap((region) =>
    region.nodes
      .filter(isRunning)
      .map(({ name }) => name)
      .filter((name) => pair === null || pair.includes(name) || pair.includes(region.name)),
  );
}

interface RegionAction {
  readonly name: string;
  readonly description: string;
  readonly affects: (node: DevNodeState) => boolean;
  readonly action: NodeAction;
}

const regionActions: readonly RegionAction[] = [
  {
    name: 'stop-region',
    description: 'kill all nodes of a region (SIGKILL) to simulate a datacenter outage',
    affects: ({ pid }) => pid !== null,
    action: 'kill',
  },
  {
    name: 'start-region',
    description: 'start the stopped nodes of a region with their existing data',
    affects: ({ pid }) => pid === null,
    action: 'restart',
  },
];

function findRegion(state: DevState, name: string): readonly DevNodeState[] {
  const region = state.regions.find((candidate) => candidate.name === name);
  if (region !== undefined) return region.nodes;
  const names = state.regions.map((each) => each.name).join(', ');
  throw new CliError(`unknown region ${name}; the regions are ${names}`, exitCode.refused);
}

function withData(command: Command): Command {
  return withOutput(command)
    .option('--no-wait', 'return immediately instead of waiting for nodes and links to recover')
    .option('--cluster <name>', 'fail unless the dev cluster has this name (environment: SKERRY_CLUSTER)')
    .option('--data <dir>', 'data directory of the dev cluster (environment: SKERRY_DATA; default: .skerry)');
}

function requireRunning(flags: ChaosFlags, context: CliContext): DevState {
  const { env } = context.terminal;
  const cluster = resolveCluster(flags, env) ?? devCluster;
  if (cluster !== devCluster)
    throw new CliError(
      `skerry chaos works only on the dev cluster, ${devCluster}, not on ${cluster}; remove --cluster and SKERRY_CLUSTER`,
    );
  const state = requireRunningDevState(dataDirOf(flags.data, env));
  const endpoints = state.regions[0]?.nodes.map(({ client }) => client) ?? [];
  context.credentials = withLogin(
    readCredentials([credentialsIn(env), credentialsFor(state)]),
    endpoints,
    context.terminal,
  );
  return state;
}

function findNode(state: DevState, name: string): DevNodeState {
  const node = state.regions.flatMap((region) => region.nodes).find((candidate) => candidate.name === name);
  if (node === undefined) throw new CliError(`unknown node ${name}`, exitCode.refused);
  return node;
}

interface CutOrder {
  readonly pair: readonly [string, string];
  readonly cut: boolean;
  readonly credentials: Credentials | undefined;
}

/** Cuts or heals a link by making each side reject or accept the other. Nodes that are not running are skipped. */
async function setCut(state: DevState, { pair: [a, b], cut, credentials }: CutOrder): Promise<void> {
  const [isRegion, isOther] = [a, b].map((name) => state.regions.some((region) => region.name === name));
  if (isRegion !== isOther) throw new CliError('specify two nodes or two regions');
  if (a === b) throw new CliError(`a ${isRegion === true ? 'region' : 'node'} cannot be partitioned from itself`);
  const sidesOf = isRegion === true ? regionSides : nodeSides;
  const orders = [...sidesOf(state, a, b), ...sidesOf(state, b, a)].filter(({ node }) => node.state === 'running');
  if (orders.length === 0) throw new CliError(`neither ${a} nor ${b} is running`, exitCode.refused);
  await Promise.all(orders.map(({ node, from }) => postChaos(node, cut ? 'cut' : 'heal', { body: from, credentials })));
}

/** One side of a cut: a node, and the peers or regions that it must reject. */
interface Side {
  readonly node: DevNodeState;
  readonly from: object;
}

function nodeSides(state: DevState, name: string, other: string): Side[] {
  return [{ node: findNode(state, name), from: { peers: [other] } }];
}

function regionSides(state: DevState, name: string, other: string): Side[] {
  return findRegion(state, name).map((node) => ({ node, from: { regions: [other] } }));
}

async function healAll(state: DevState, credentials: Credentials | undefined): Promise<void> {
  const running = state.regions.flatMap((region) => region.nodes).filter((node) => node.state === 'running');
  await Promise.all(running.map((node) => postChaos(node, 'heal', { body: {}, credentials })));
}

const adminTimeoutMs = 5_000;

async function postChaos(
  node: DevNodeState,
  action: 'cut' | 'heal',
  { body, credentials }: { readonly body: object; readonly credentials: Credentials | undefined },
): Promise<void> {
  let response: Response;
  try {
    response = await request(`${node.admin}/chaos/${action}`, {
      ...credentials,
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
      signal: AbortSignal.timeout(adminTimeoutMs),
    });
  } catch (error) {
    throw new CliError(`${node.name} is unreachable at ${node.admin}: ${String((error as Error).cause ?? error)}`);
  }
  if (!response.ok) throw new CliError(`${node.name} refused to ${action}: ${await response.text()}`, exitCode.refused);
}
