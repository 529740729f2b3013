import { expect, test } from 'vitest';
import { badgesOf } from './change-badges.ts';

const rule = { kind: 'freeze', name: 'f', deleted: false, text: 'the freeze f', weakenings: [] } as const;
const shortened = { ...rule, weakenings: ['this shortens the freeze f'] };
const lost = { id: '0:1', key: 'app/a', reason: 'superseded', writtenMs: 1, winnerRegion: 'south' } as const;

test.each<[string, Partial<Parameters<typeof badgesOf>[0]>, string[]]>([
  ['a write of a commit', { commit: '1a2b3c4' }, []],
  ['a hotfix', { bypass: 'incident' }, ['bypass', 'no commit']],
  ['a new rule', { rules: [rule] }, []],
  ['a weakened rule', { rules: [rule, shortened] }, ['check the rule']],
  ['a lost write', { lost }, ['lost a merge']],
  ['a rule that lost to a weaker one', { lost, rules: [shortened] }, ['lost a merge', 'check the rule']],
])('the line of %s has the badges that describe it', (_, fields, texts) => {
  expect(badgesOf({ kind: 'write', commit: null, bypass: null, ...fields }).map(({ text }) => text)).toEqual(texts);
});
