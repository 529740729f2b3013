import { describe, expect, it } from 'vitest';
import { expectVerdict, verdictsIn } from './testing/recorded-histories.ts';

const directory = new URL('./testdata/', import.meta.url);
const verdicts = verdictsIn(directory);

describe('recorded etcd histories', () => {
  it.each(verdicts)('%s is %s', (file, verdict) => expectVerdict(new URL(file, directory), verdict));

  it('include both linearizable and non-linearizable histories', () => {
    expect(new Set(verdicts.map(([, verdict]) => verdict))).toEqual(new Set(['violated', 'linearizable']));
  });
});
