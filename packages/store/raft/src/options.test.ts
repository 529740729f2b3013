import { nodeId, SeededRandom } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { settingsOf } from './options.ts';
import { testOptions } from './testing/test-node.ts';

const options = testOptions(nodeId('a'), new SeededRandom(1));

describe('options', () => {
  it('a heartbeat interval that is not below the election timeout, or an inverted timeout range, is rejected (§5.6)', () => {
    expect(() => settingsOf({ ...options, heartbeatTicks: 10, electionTicksMin: 10 })).toThrow(/heartbeat/);
    expect(() => settingsOf({ ...options, electionTicksMin: 30, electionTicksMax: 20 })).toThrow(/election/);
  });

  it('an in-flight window that is too small for one append is rejected', () => {
    expect(() => settingsOf({ ...options, appendBytesMax: 100, inflightBytesMax: 99 })).toThrow(/window/);
    expect(() => settingsOf({ ...options, inflightAppendsMax: 0 })).toThrow(/window/);
  });

  it('pre-vote and check-quorum are enabled by default', () => {
    expect(settingsOf(options)).toMatchObject({ preVote: true, checkQuorum: true, applyBytesMax: 4 * 1024 * 1024 });
  });
});
