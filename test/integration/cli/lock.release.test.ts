import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { skerryBin } from '../../support/harness/cli.ts';
import { DevProcess } from '../../support/harness/dev.ts';
import { freeBasePort } from '../../support/ports.ts';

let dev: DevProcess;

beforeAll(async () => {
  dev = new DevProcess(await freeBasePort(), ['--regions', '1', '--nodes', '1']);
  await dev.ready();
});

afterAll(() => dev.stop());

const patience = { timeout: 20_000, interval: 20 };

/** Prints whether the process whose ID is in the file is running. A zombie (state Z) counts as exited. */
const look = `
  const { readFileSync } = require('node:fs');
  let stat = ') Z';
  try { stat = readFileSync('/proc/' + readFileSync(process.argv[1], 'utf8').trim() + '/stat', 'utf8'); } catch {}
  console.log(stat.includes(') Z') ? 'alone' : 'beside another');`;

test(
  'a locked command has exited before the next holder runs, even if skerry is killed as the command starts',
  { timeout: 60_000 },
  async () => {
    const file = join(dev.folder, 'early');
    const work = `echo $$ > '${file}'; kill -9 $PPID; exec sleep 20`;
    const holder = spawn(process.execPath, [skerryBin, 'lock', 'early', '--ttl', '2000', '--', 'sh', '-c', work], {
      env: { ...process.env, SKERRY_DATA: dev.folder },
      stdio: 'ignore',
    });
    await once(holder, 'exit');
    expect(await dev.skerry('lock', 'early', '--', process.execPath, '-e', look, file)).toMatchObject({
      code: 0,
      out: 'alone\n',
    });
  },
);

test.each(['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGKILL'] as const)(
  'a locked command that runs under a shell has exited before the next holder runs, after skerry gets %s',
  { timeout: 60_000 },
  async (signal) => {
    const file = join(dev.folder, signal);
    // A shell does not forward signals to the child that it waits for.
    const work = `'${process.execPath}' -e 'setInterval(() => {}, 1000); require("node:fs").writeFileSync(process.argv[1], String(process.pid))' '${file}'; true`;
    const holder = spawn(
      process.execPath,
      [skerryBin, 'lock', signal, '--ttl', '3000', '--', 'sh', '-c', work],
      // Discard the output, so that a surviving process cannot hold a pipe open and block the test.
      { env: { ...process.env, SKERRY_DATA: dev.folder }, stdio: 'ignore' },
    );
    const ended = once(holder, 'exit');
    await vi.waitFor(() => expect(existsSync(file) && readFileSync(file, 'utf8')).toMatch(/^\d+$/), patience);
    holder.kill(signal);
    await ended;
    expect(await dev.skerry('lock', signal, '--', process.execPath, '-e', look, file)).toMatchObject({
      code: 0,
      out: 'alone\n',
    });
  },
);
