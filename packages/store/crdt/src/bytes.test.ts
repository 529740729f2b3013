import { replicaId, toHex, utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import {
  applyOperation,
  CausalContext,
  compactValue,
  documentValue,
  prepareOperation,
  valueDigest,
  valueWeight,
  type Operation,
  type Value,
  type WriteRequest,
} from './index.ts';
import { operationBytes, valueBytes } from './testing/cluster.ts';
import { multiRegisterValues } from './testing/views.ts';

const text = (value: string): Uint8Array => utf8Encode(value);

/**
 * Each list has the writes to one key, which two replicas make alternately. A function receives the value that its
 * writer sees.
 */
const scenarios: Readonly<Record<string, readonly (WriteRequest | ((seen: Value | null) => WriteRequest))[]>> = {
  register: [
    { type: 'register', value: text('a') },
    { type: 'register', value: text('b') },
    { type: 'delete' },
    { type: 'register', value: new Uint8Array() },
  ],
  multiRegister: [
    { type: 'multiRegister', value: text('a'), context: null },
    { type: 'multiRegister', value: text('b'), context: null },
    (seen) => ({ type: 'multiRegister', value: text('c'), context: multiRegisterValues(seen)?.context ?? null }),
    { type: 'delete' },
    { type: 'multiRegister', value: text('d'), context: null },
  ],
  counter: [
    { type: 'counter', action: 'add', amount: 5 },
    { type: 'counter', action: 'add', amount: -300 },
    { type: 'counter', action: 'add', amount: Number.MAX_SAFE_INTEGER },
    { type: 'counter', action: 'reset' },
    { type: 'counter', action: 'add', amount: 1 },
    { type: 'delete' },
    { type: 'counter', action: 'add', amount: 2 },
  ],
  set: [
    { type: 'set', action: 'add', element: text('a') },
    { type: 'set', action: 'add', element: text('b') },
    { type: 'set', action: 'add', element: text('a') },
    { type: 'set', action: 'remove', element: text('b') },
    { type: 'delete' },
    { type: 'set', action: 'add', element: text('c') },
  ],
  flag: [
    { type: 'flag', action: 'enable' },
    { type: 'flag', action: 'disable' },
    { type: 'flag', action: 'enable' },
    { type: 'delete' },
    { type: 'flag', action: 'disable' },
  ],
  document: [
    { type: 'document', action: 'change', bytes: text('a'), operations: 1 },
    { type: 'document', action: 'change', bytes: text('b'), operations: 2 },
    (seen) => ({
      type: 'document',
      action: 'compact',
      bytes: text('ab'),
      operations: 3,
      context: documentValue(seen)?.context ?? CausalContext.empty(),
    }),
    { type: 'delete' },
    { type: 'document', action: 'change', bytes: text('c'), operations: 1 },
  ],
  mixed: [
    { type: 'counter', action: 'add', amount: 5 },
    { type: 'delete' },
    { type: 'set', action: 'add', element: text('a') },
    { type: 'delete' },
    { type: 'flag', action: 'enable' },
    { type: 'delete' },
    { type: 'register', value: text('a') },
    { type: 'delete' },
  ],
};

/**
 * Later versions must read existing logs and data directories, and the previous version must read the messages between
 * regions.
 */
it('the encoding of writes and values matches the recorded bytes', async () => {
  const lines: string[] = [];
  for (const [name, requests] of Object.entries(scenarios)) {
    lines.push(`# ${name}`);
    const seen = CausalContext.empty();
    let value: Value | null = null;
    for (const [at, request] of requests.entries()) {
      const op: Operation | null = prepareOperation(value, typeof request === 'function' ? request(value) : request, {
        dot: { replica: replicaId(1 + (at % 2)), sequence: 1 + Math.floor(at / 2) },
        stamp: { wallMs: 1_000 + at, counter: 0, replica: replicaId(1 + (at % 2)) },
      });
      if (op === null) continue;
      value = applyOperation(value, op, seen).state;
      seen.add(op.dot);
      const { high, low } = valueDigest('key', value);
      lines.push(
        `write   ${toHex(operationBytes(op))}`,
        `value   ${toHex(valueBytes(value))}`,
        `compact ${toHex(valueBytes(compactValue(value, seen)))}`,
        `digest  ${high.toString(16)} ${low.toString(16)}, weight ${valueWeight(value)}`,
      );
    }
  }
  await expect(`${lines.join('\n')}\n`).toMatchFileSnapshot('testdata/bytes.txt');
});
