import type { Conflict } from '@skerry/client';
import { changeRulesPrefix } from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { storyOf } from '../model/story.ts';
import { whyNotRestored } from './restore.ts';

test('a rule that lost a merge is described as a rule and cannot be restored, unlike a value', () => {
  const view = { type: 'register', value: new Uint8Array() };
  const sides = { loser: view, winner: view, loserRegion: 'north', loserStamp: null, winnerStamp: null };
  const described = ['app/a', `${changeRulesPrefix}freeze/sale`].map((key) => {
    const record = { ...sides, key, reason: 'superseded' } as unknown as Conflict<Uint8Array>;
    return [storyOf(record, () => 'TEXT').lost, whyNotRestored(record)];
  });
  expect(described).toEqual([
    ['the register “TEXT”, written in north', null],
    ['TEXT, written in north', expect.stringContaining('set the rule again')],
  ]);
});
