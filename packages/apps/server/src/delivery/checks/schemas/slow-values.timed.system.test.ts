import { afterAll, beforeAll, expect, it } from 'vitest';
import { pause } from '../../../../../../../test/support/harness/until.ts';
import { expectTimeBelow } from '../../../../../../../test/support/timing.ts';
import { TestRegion } from '../../../testing/region.ts';
import { bootstrapToken, outcomeOf, SecureRegion, setOf } from '../../../testing/secure-region.ts';
import { until } from '../../../testing/until.ts';

const items = Array.from({ length: 44_000 }, (_, a) => ({ a }));
const aliases = Array.from({ length: 30 }, (_, at) => `- &a${at + 1} [*a${at}, *a${at}, *a${at}]`);
const schema = { pattern: '^(a+)+$', uniqueItems: true };
let secure: SecureRegion;

const connectTo = (node: string) => secure.connect(bootstrapToken, secure.region.node(node).server ?? undefined);

beforeAll(async () => {
  secure = new SecureRegion(await TestRegion.plan(['a', 'b', 'c'], { bootstrapToken }));
  // The backtracking pattern uses up the whole limit, whereas the other values must stay well below theirs.
  await secure.region.found({ b: { clientLimits: { validationWorkMsMax: 200 } } });
  await secure.region.ready();
  const set = () => secure.http('PUT /v1/schemas/all', { body: { keys: ['checked/*'], schema } });
  await until('the cluster is finalized', async () => (await set()).status === 200);
  const client = await connectTo('b');
  const hasSchema = async (): Promise<boolean> =>
    JSON.stringify(await client.ask(setOf('checked/b.json', '[1, 1]'))).includes('repeats item');
  await until('b enforces the schema', hasSchema);
});
afterAll(() => secure.region.stop());

it.each([
  ['a backtracking pattern', { node: 'b', name: 'a.txt', value: `${'a'.repeat(60)}!` }, 'took more than 200 ms'],
  [
    'uniqueItems on 505 KiB',
    { node: 'a', name: 'a.json', value: JSON.stringify([...items, { a: 7 }]) },
    'repeats item 7',
  ],
  [
    'a file of nested aliases',
    { node: 'a', name: 'a.yaml', value: ['- &a0 x', ...aliases].join('\n') },
    'aliases that expand',
  ],
])(
  '%s is refused without an election, while another client keeps writing',
  async (_, { node, name, value }, reason) => {
    const terms = () => secure.region.running().map(({ server }) => server.status().partitions[0]?.term);
    const before = terms();
    const [sender, other] = [await connectTo(node), await connectTo(node)];
    const startMs = performance.now();
    const slow = { isOpen: true };
    const refusal = sender.ask(setOf(`checked/${name}`, value)).then((answer) => {
      slow.isOpen = false;
      expectTimeBelow(performance.now() - startMs, 2_000);
      return answer;
    });
    for (let round = 0; slow.isOpen; round++) {
      const sentMs = performance.now();
      expect(outcomeOf(await other.ask(setOf(round % 2 === 0 ? 'plain' : 'checked/small', '1')))).toBe('key');
      expectTimeBelow(performance.now() - sentMs, 1_000);
      // Without a pause, these writes would take the CPU time that the validation needs.
      await pause(20);
    }
    expect(await refusal).toMatchObject({ kind: 'error', detail: expect.stringContaining(reason) });
    expect(terms()).toEqual(before);
  },
);
