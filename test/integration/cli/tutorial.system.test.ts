import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { writeSkerryScript } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';
import { patternOf, stepsOf, type Step, withoutDelayNotices } from './tutorial-steps.ts';
import { repository } from '../packages/project.ts';

/** Runs the commands of docs/tutorial.md and checks their output, in three regions with mutual TLS and access rules. */
const basePort = await freeBasePort();
const token = 'the-token-to-begin-with';
let dev: DevProcess;

beforeAll(async () => {
  dev = new DevProcess(basePort, ['--nodes', '3,1,1', '--tls'], {
    SKERRY_BOOTSTRAP_TOKEN: token,
    SKERRY_TLS_CLIENTS: 'true',
  });
  await dev.ready();
  writeSkerryScript(dev.folder);
  mkdirSync(join(dev.folder, 'docs'));
  writeFileSync(join(dev.folder, 'docs', 'errors.md'), '# Errors\n');
  writeFileSync(join(dev.folder, 'some.log'), 'one\ntwo\n');
});

afterAll(() => dev.stop());

/** Each `sh` block of the tutorial, adapted to this cluster's port and number of nodes. */
function tutorialSteps(): Step[] {
  const text = readFileSync(join(repository, 'docs', 'tutorial.md'), 'utf8')
    .replaceAll('ws://127.0.0.1:7210', `wss://127.0.0.1:${basePort + 210}`)
    .replaceAll('on 9 nodes', 'on 5 nodes');
  return stepsOf(text);
}

const linesOf = (script: string): string[] => script.trim().split(/\s*\n\s*/);

async function shell(line: string): Promise<{ code: number | null; out: string; err: string }> {
  const env = { ...process.env, SKERRY_DATA: dev.folder, SKERRY_ACCESS_TOKEN: token };
  const child = spawn('sh', ['-c', line], { cwd: dev.folder, env, stdio: ['ignore', 'pipe', 'pipe'] });
  const said = { out: '', err: '' };
  child.stdout.on('data', (data: Buffer) => (said.out += data.toString()));
  child.stderr.on('data', (data: Buffer) => (said.err += data.toString()));
  const [code] = (await once(child, 'close')) as [number | null];
  return { code, ...said };
}

test(
  'every command of the tutorial works at the first attempt and prints what the page shows',
  { timeout: 300_000 },
  async () => {
    const steps = tutorialSteps();
    expect(steps.flatMap(({ script }) => linesOf(script)).length).toBeGreaterThan(25);
    let transcript = '';
    for (const { script, code, output } of steps) {
      let printed = '';
      for (const line of linesOf(script)) {
        const result = await shell(line);
        expect({ line, ...result }).toMatchObject({ line, code });
        printed += result.out + withoutDelayNotices(result.err);
      }
      if (output !== undefined) expect(printed).toMatch(patternOf(output));
      transcript += printed;
    }
    // The page has this command in its text, because each reader gets another receipt.
    const receipt = /receipt (\S+)/.exec(transcript)?.[1];
    expect(await shell(`./skerry receipt wait ${receipt}`)).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^promoted/),
    });
  },
);

test('the documented commands for status, flags, files, logs, locks and backups succeed', async () => {
  for (const line of [
    './skerry status',
    './skerry region ls',
    './skerry conflicts ls',
    './skerry flag enable app/beta',
    './skerry kv import docs --prefix docs/',
    './skerry kv export docs-copy --prefix docs/',
    './skerry log last this-machine some.log',
    './skerry lock nightly -- tar czf docs.tgz docs-copy',
    './skerry backup save monday.jsonl',
    './skerry kv del docs/ --prefix --yes',
    './skerry backup restore monday.jsonl --mode merge',
  ]) {
    expect({ line, ...(await shell(line)) }).toMatchObject({ line, code: 0 });
  }
  expect((await shell('./skerry get docs/errors.md')).out).toBe('# Errors\n');
});
