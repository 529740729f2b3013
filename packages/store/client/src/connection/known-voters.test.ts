import { votersField, votersIn } from '@skerry/protocol';
import { expect, it } from 'vitest';
import { isMistakenlyAlone, newestVoters } from './known-voters.ts';

it.each([
  [0, ['r1'], true],
  [2, ['r1'], true],
  [3, ['r1'], false],
  [1, ['r1', 'r2'], false],
  [0, [], false],
])(
  'isMistakenlyAlone() for version %i and voters %j, given three known voters at version 2, is %s',
  (version, regions, isRefuted) => {
    const reported = votersIn(['regions', votersField({ version, regions })]);
    expect(reported).toEqual({ version, regions });
    const known = newestVoters({ version: 2, regions: ['r1', 'r2', 'r3'] }, reported);
    expect(isMistakenlyAlone({ version, regions }, known)).toBe(isRefuted);
  },
);
