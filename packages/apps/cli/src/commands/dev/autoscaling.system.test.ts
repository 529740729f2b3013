import { expect, test } from 'vitest';
import { freeBasePort } from '../../../../../../test/support/ports.ts';
import { temporaryFolder, until } from '../../testing/fake-node.ts';
import { autoscale } from './autoscaling.ts';
import { Fleet } from './fleet.ts';

test('autoscaling adds a node under high load, and removes that node, not an initial one, under low load', async () => {
  using folder = temporaryFolder();
  const fleet = new Fleet({
    sizes: [1],
    link: 'direct',
    partitions: 4,
    dataDir: folder.path,
    basePort: await freeBasePort(),
  });
  const end = new AbortController();
  const done: string[] = [];
  const said: string[] = [];
  let load = 0.9;
  const scaling = autoscale({
    fleet,
    bounds: { min: 1, max: 2 },
    credentials: {} as never,
    askLoad: async () => load,
    chaos: async (args) => {
      done.push(args.join(' '));
      if (args[0] === 'add-node') fleet.add(fleet.next('region-1'));
      else fleet.remove(fleet.requireAdded(args[1] ?? ''));
    },
    say: (line) => said.push(line),
    signal: end.signal,
    lookEveryMs: 1,
  });
  await until(() => done.length === 1);
  load = 0.1;
  await until(() => done.length === 2);
  end.abort();
  await scaling;
  expect(done).toEqual(['add-node region-1', 'remove-node region-1-2']);
  expect(said).toEqual([
    'region-1 load is 90 %: adding a node\n',
    'region-1 load is 10 %, 10 %: removing region-1-2\n',
  ]);
});
