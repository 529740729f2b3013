import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { cleanedUp, killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent, startCli } from '../../support/harness/cli.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import type { Program } from '../../support/harness/program.ts';
import { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';

/** Collects the text of a stream of server-sent events. */
async function streamOf(url: string): Promise<() => string> {
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const { body } = await fetch(url, { signal: stop.signal });
  let text = '';
  const sink = new WritableStream<string>({ write: (chunk) => void (text += chunk) });
  body
    ?.pipeThrough(new TextDecoderStream())
    .pipeTo(sink)
    .catch(() => {});
  return () => text;
}

test('a kill switch reaches the application of an agent with --local in a region without a quorum, and is saved only once it is committed', async () => {
  const region = cleanedUp(await Region.start({ nodes: 2, launcher: inThisProcess }));
  const [survivor, lost] = region.nodes;
  if (survivor === undefined || lost === undefined) throw new Error('the region lacks a node');
  const db = await region.pinned(survivor);
  const cwd = temporaryDirectory();
  const options = { cwd, env: { SKERRY_ENDPOINTS: `${survivor.clientUrl},${lost.clientUrl}` } };
  const read = (name: string): string => (existsSync(join(cwd, name)) ? readFileSync(join(cwd, name), 'utf8') : '');
  /** The application appends the value that it loads to a file. */
  const agentOf = (name: string): Program => {
    const flags = ['--prefix', 'shop/', '--dir', name, '--cache', `${name}.cache`, '--local', '--instance', name];
    return killedAtEnd(startAgent([...flags, '--reload', `cat ${name}/checkout >> ${name}.loaded`], options));
  };
  const isSaved = (value: string): boolean => read('web-1.cache/stored-version').includes(value);
  await db.set('shop/checkout', 'OPEN;');
  const running = agentOf('web-1');
  await running.until('the saved version', () => isSaved('OPEN;'));
  const watchUrl = `${survivor.clientUrl.replace(/^ws/, 'http')}/v1/watch?prefix=shop/&consistent=false`;
  const events = await streamOf(watchUrl);

  await lost.stop();
  await db.set('shop/checkout', 'CLOSED;', { consistent: false });
  const late = agentOf('web-2');
  const watch = killedAtEnd(startCli('kv watch shop/checkout --local --from-state --count 2'.split(' '), options));
  await running.until('the kill switch', () => read('web-1.loaded') === 'OPEN;CLOSED;');
  await late.until('the kill switch', () => read('web-2.loaded') === 'CLOSED;');
  await running.prints('switched to pending version');
  await watch.prints('shop/checkout\tCLOSED;\tpending\n');
  await until('the pending event', () => /"CLOSED;","version":"\w+","pending":true/.test(events()));
  const [, cursor = ''] = /^id: (.+)$/m.exec(events()) ?? [];
  const resumed = await streamOf(`${watchUrl}&cursor=${encodeURIComponent(cursor)}`);
  await until('the state of a resumed watch', () => /"pending":true.*"reset":"last"/.test(resumed()));
  expect(isSaved('CLOSED;')).toBe(false);

  // The last good version is still the committed one, so the next agent starts from that.
  await running.kill();
  const restarted = agentOf('web-1');
  await restarted.until('the kill switch', () => read('web-1.loaded') === 'OPEN;CLOSED;OPEN;CLOSED;');

  lost.start();
  await restarted.until('the saved kill switch', () => isSaved('CLOSED;'));
  await late.prints('stored version');
  expect((await watch.ended).stdout).toBe('shop/checkout\tCLOSED;\tpending\nshop/checkout\tCLOSED;\n');
  expect([read('web-1.loaded'), read('web-2.loaded')]).toEqual(['OPEN;CLOSED;OPEN;CLOSED;', 'CLOSED;']);
});
