// Runs all applications on one flag file. Line N of the output appears once each has loaded its Nth release, and lists
// those releases without duplicates, so an application that skips or adds a release changes the output.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

const applications = [['files.mjs', 'directory'], ['files.mjs', 'file'], ['files.mjs', 'time'], ['flagd.mjs']];

const queues = applications.map(([script = '', ...args]) => {
  const command = [join(import.meta.dirname, script), ...args, process.argv[2] ?? ''];
  const child = spawn(process.execPath, command, { stdio: ['ignore', 'pipe', 'inherit'] });
  /** @type {string[]} */
  const queue = [];
  let last = '';
  createInterface(child.stdout).on('line', (release) => {
    if (release !== last) queue.push((last = release));
    if (queues.every(({ length }) => length > 0)) console.log([...new Set(queues.map((one) => one.shift()))].join());
  });
  return queue;
});
