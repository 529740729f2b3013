import { expect, test } from 'vitest';
import { headerToken, metadataToken, subprotocolToken, tokenReadings } from './token-text.ts';

test.each(['two words', 'a/b+c==', 'tab\tand\u0001', 'Ã©', 'no\u00a0break', '合言葉🔑'])(
  'a node recovers the token %j from its header, gRPC metadata and subprotocol encodings',
  (token) => {
    for (const encode of [headerToken, metadataToken, subprotocolToken])
      expect(tokenReadings(encode(token))).toContain(token);
    expect(metadataToken(token)).toMatch(/^[ -~]+$/);
  },
);

test('a token that a node of 0.3 can read is sent as it is', () => {
  expect(headerToken('a/b+c==é')).toBe('a/b+c==é');
  expect(metadataToken('two words')).toBe('two words');
  expect(subprotocolToken('skerry_0a_B-c')).toBe('skerry_0a_B-c');
});
