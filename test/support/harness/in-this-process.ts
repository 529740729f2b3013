import { appendFileSync, readFileSync } from 'node:fs';
import { loadConfig, startServer, type RunningServer } from '@skerry/server';
import { logTo } from '../../../packages/apps/node/src/testing/logs.ts';
import { skerryBin } from './cli.ts';
import type { NodeRun, NodeStart } from './node.ts';
import { inProcessSettings, type Settings } from './settings.ts';

/**
 * The launcher for a `Region` or `Cluster` whose test is not about processes. It runs this build's nodes in the test's process,
 * on real disks and sockets. They can be stopped and killed, but not paused, and they take no flags.
 */
export function inThisProcess(start: NodeStart): NodeRun {
  const { bin = skerryBin, wrapper = [], nodeArgs = [], args, logFile } = start;
  const flags = [...wrapper, ...nodeArgs, ...args.filter((arg) => arg !== '--new-region')];
  if (bin !== skerryBin || flags.length > 0) throw new Error(`${[bin, ...flags].join(' ')} needs its own process`);

  let end: (how: number | NodeJS.Signals) => void;
  const ended = new Promise<number | NodeJS.Signals>((resolve) => (end = resolve));
  let isEnded = false;
  void ended.then(() => (isEnded = true));
  // The test may remove the log's directory as soon as the node has ended.
  const write = (line: string): void => void (isEnded || appendFileSync(logFile, line));
  const fail = (message: string, exitCode: number): void => {
    write(`${message}\n`);
    end(exitCode);
  };
  const settings = JSON.parse(readFileSync(start.configFile, 'utf8')) as Settings;
  const config = loadConfig({ file: { ...inProcessSettings, ...settings }, environment: start.env });
  const started = startServer(
    config,
    { onFatal: ({ message, exitCode }) => fail(message, exitCode), order: args.length > 0 ? 'newRegion' : null },
    { log: logTo(write) },
  );
  const withServer = (use: (server: RunningServer) => Promise<void>): void =>
    void started.then(use).catch((error: unknown) => fail(String(error), 1));
  started.catch((error: unknown) => fail(String(error), 1));

  return {
    pid: null,
    ended,
    signal: (signal) => {
      if (signal === 'SIGKILL') withServer((server) => server.kill().then(() => end(signal)));
      else if (signal === 'SIGTERM') withServer((server) => stop(server).then(() => end(0)));
      else if (signal !== 'SIGCONT') throw new Error(`${signal} needs a node that has its own process`);
    },
  };
}

async function stop(server: RunningServer): Promise<void> {
  await server.untilSafeToStop();
  await server.stop();
}
