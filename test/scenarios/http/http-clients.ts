import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { ForeignClients, type Language } from '../lib/foreign-clients.ts';
import type { Scenario } from '../lib/scenario.ts';

interface ForeignClient {
  readonly name: string;
  readonly language: Language;
  /** Rejects if something is not as it should be. */
  readonly use: (clients: ForeignClients, region: Region) => Promise<unknown>;
}

/** A script that is given the address of a node last. */
function script(name: string, language: Language, command: readonly [string, ...string[]]): ForeignClient {
  const [program, ...args] = command;
  return { name, language, use: (clients, region) => clients.run(program, [...args, urlOf(region)]) };
}

const foreignClients: readonly ForeignClient[] = [
  script('curl', 'shell', ['sh', 'curl.sh']),
  script('axios', 'node', ['node', 'axios.mjs']),
  script('undici', 'node', ['node', 'undici.mjs']),
  script('ky', 'node', ['node', 'ky.mjs']),
  script('got', 'node', ['node', 'got.mjs']),
  script('requests', 'python', ['python/bin/python', 'python_clients.py', 'requests']),
  script('httpx', 'python', ['python/bin/python', 'python_clients.py', 'httpx']),
  script('net/http', 'go', ['go', 'run', 'main.go']),
  { name: 'a generated client', language: 'python', use: useGenerated },
  { name: 'EventSource', language: 'node', use: useEventSource },
];

/** Checks that common HTTP clients work with Skerry. One trial runs every client once. */
export const httpClients: Scenario = {
  name: 'http-clients',
  summary: 'ten HTTP clients that people use write, read, swap, delete and watch, each in its own manner',
  trials: 1,
  run: async ({ trials, only = '', say }) => {
    const chosen = foreignClients.filter(({ name }) => name.includes(only));
    const clients = await ForeignClients.install([...new Set(chosen.map(({ language }) => language))]);
    return withRegion({ nodes: 1 }, async (region) => {
      const violations: string[] = [];
      let passed = 0;
      for (let trial = 0; trial < trials; trial++) {
        for (const { name, language, use } of chosen) {
          const why = clients.whyAbsent(language);
          if (why !== null) {
            say(`${name}: left out, ${why}`);
            continue;
          }
          try {
            await use(clients, region);
            passed++;
          } catch (error) {
            violations.push(`${name}: ${(error as Error).message.trim()}`);
          }
        }
      }
      const figures = [{ name: 'clients that were understood', value: passed, unit: 'count' }] as const;
      return passed + violations.length === 0
        ? { figures: [], violations, skipped: 'none of the clients is on this machine' }
        : { figures, violations };
    });
  },
};

async function useGenerated(clients: ForeignClients, region: Region): Promise<void> {
  await region.finalized();
  const description = await fetch(`${urlOf(region)}/openapi.json`);
  writeFileSync(join(clients.folder, 'openapi.json'), await description.text());
  const make = [
    'generate',
    '--path',
    'openapi.json',
    '--output-path',
    'skerry_client',
    '--meta',
    'none',
    '--overwrite',
  ];
  await clients.run(clients.python('openapi-python-client'), make);
  await clients.run(clients.python('python'), ['generated_client.py', urlOf(region)]);
}

/** It is told of a change, the node is killed and comes back, and it is told of the next change. */
async function useEventSource({ folder }: ForeignClients, region: Region): Promise<void> {
  const child = spawn(process.execPath, ['event-source.mjs', urlOf(region)], {
    cwd: folder,
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  let heard = '';
  child.stdout.on('data', (data: Buffer) => {
    heard += data.toString();
  });
  const hears = (line: string): Promise<unknown> => until(`an event source to say ${line}`, () => heard.includes(line));
  const [node] = region.nodes;
  try {
    await hears('open\n');
    await put(region, 'first');
    await hears('events/k=first\n');
    await node?.kill();
    node?.start();
    await region.ready();
    await put(region, 'second');
    await hears('events/k=second\n');
    child.stdin.end();
    await until('an event source to end', () => child.exitCode !== null);
    if (child.exitCode !== 0) throw new Error(heard);
  } finally {
    child.kill();
  }
}

async function put(region: Region, value: string): Promise<void> {
  const response = await fetch(`${urlOf(region)}/v1/kv/events%2Fk`, { method: 'PUT', body: value });
  if (!response.ok) throw new Error(`a write was answered ${response.status}`);
}

function urlOf({ nodes }: Region): string {
  return (nodes[0]?.clientUrl ?? '').replace('ws:', 'http:');
}
