import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { errorCodes, type ErrorCode } from '../../../packages/store/protocol/src/index.ts';
import { byConnection } from './by-connection.ts';
import { byClient, byHttp, byRegions } from './by-others.ts';
import { byReplica } from './by-replica.ts';
import { ErrorNode, type NodeOptions } from './node.ts';
import type { Provocation } from './provocation.ts';

const provocations: Partial<Record<ErrorCode, readonly Provocation[]>> = {
  ...byReplica,
  ...byConnection,
  ...byHttp,
  ...byRegions,
  ...byClient,
};

/** Cases with the same `on` object share a node, which stops after the last of them. */
const nodes = new Map<NodeOptions | undefined, ErrorNode>();
const lastCases = new Map(
  Object.values(provocations)
    .flat()
    .map((provocation) => [provocation.on, provocation]),
);

async function nodeFor(provocation: Provocation): Promise<ErrorNode> {
  const { on } = provocation;
  const node = nodes.get(on) ?? (await ErrorNode.start(on));
  nodes.set(on, node);
  if (lastCases.get(on) === provocation) {
    nodes.delete(on);
    onTestFinished(() => node.stop());
  }
  return node;
}

afterAll(async () => {
  await Promise.all([...nodes.values()].map((node) => node.stop()));
});

describe('the table of errors', () => {
  test('has a test case for every error code', () => {
    const missing = errorCodes.filter((code) => (provocations[code]?.length ?? 0) === 0);
    expect(missing).toEqual([]);
    expect(Object.keys(provocations).filter((code) => !errorCodes.includes(code as ErrorCode))).toEqual([]);
  });
});

for (const [code, list] of Object.entries(provocations) as [ErrorCode, readonly Provocation[]][]) {
  describe(code, () => {
    for (const provocation of list)
      test(`is returned for ${provocation.what}, and the node keeps serving`, async () => {
        const { provoke, counted, after } = provocation;
        const node = await nodeFor(provocation);
        const before = counted === null ? 0 : await node.count(counted, code);
        expect(await provoke(node)).toBe(code);
        if (counted !== null) expect(await node.count(counted, code)).toBeGreaterThan(before);
        if (after !== 'nothing') await node.mustGoOn({ writes: after !== 'reads only' });
      });
  });
}
