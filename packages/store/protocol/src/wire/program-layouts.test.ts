import { programLimits, type ProgramStep } from '@skerry/api';
import { expect, it } from 'vitest';
import { decodeClientFrame, encodeFrame } from './codec.ts';
import type { RequestMessage } from './messages.ts';
import { packWire } from './message-pack.ts';

function requestOf(depth: number): RequestMessage {
  let steps: ProgramStep[] = [];
  for (let i = 0; i < depth; i++) steps = [{ kind: 'branch', conditions: [], then: steps, otherwise: [] }];
  return { kind: 'request', requestId: 1, timeoutMs: null, operation: { kind: 'program', steps, consistent: true } };
}

it('a program may nest branches up to the depth limit, and no deeper', () => {
  const [deepest, tooDeep] = [requestOf(programLimits.depthMax), requestOf(programLimits.depthMax + 1)];
  expect(decodeClientFrame(encodeFrame([deepest, tooDeep]))).toMatchObject([deepest, { code: 'TXN_TOO_LARGE' }]);
});

it('a branch that declares more steps than the program contains is rejected', () => {
  const operation = [60, [[3, [], 2 ** 40, 0]], true];
  expect(decodeClientFrame(packWire([[1, 1, null, null, operation, null]]))).toMatchObject([{ code: 'BAD_REQUEST' }]);
});
