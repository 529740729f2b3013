import { afterAll, beforeAll, expect, it } from 'vitest';
import { expectTimeBelow } from '../../../../test/lib/timing.ts';
import { bootstrapToken, outcomeOf, SecureRegion, setOf } from '../testing/secure-region.ts';
import { until } from '../testing/until.ts';

const items = Array.from({ length: 44_000 }, (_, a) => ({ a }));
const aliases = Array.from({ length: 30 }, (_, at) => `- &a${at + 1} [*a${at}, *a${at}, *a${at}]`);
const schema = { pattern: '^(a+)+$', uniqueItems: true };
let secure: SecureRegion;

beforeAll(async () => {
  secure = await SecureRegion.start(['a', 'b', 'c'], {});
  const set = () => secure.http('PUT /v1/schemas/all', { body: { keys: ['checked/*'], schema } });
  await until('the cluster is finalized', async () => (await set()).status === 200, 20_000);
});
afterAll(() => secure.region.stop());

it.each([
  ['a backtracking pattern', 'a.txt', `${'a'.repeat(60)}!`, 'took more than'],
  ['uniqueItems on 505 KiB', 'a.json', JSON.stringify([...items, { a: 7 }]), 'repeats item 7'],
  ['a file of nested aliases', 'a.yaml', ['- &a0 x', ...aliases].join('\n'), 'aliases that expand'],
])('%s is refused without an election, while another client keeps writing', async (_, name, value, reason) => {
  const terms = () => secure.region.running().map(({ server }) => server.status().partitions[0]?.term);
  const before = terms();
  const [sender, other] = [await secure.connect(bootstrapToken), await secure.connect(bootstrapToken)];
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
  }
  expect(await refusal).toMatchObject({ kind: 'error', detail: expect.stringContaining(reason) });
  expect(terms()).toEqual(before);
});
