import { expect, test } from 'vitest';
import { headerToken, metadataToken, subprotocolToken, tokenReadings } from './token-text.ts';

test.each(['two words', 'a/b+c==', 'tab\tand\u0001', 'Ã©', 'no\u00a0break', '合言葉🔑'])(
  'the access token %j survives encoding for an HTTP header, gRPC metadata and a WebSocket subprotocol',
  (token) => {
    for (const encode of [headerToken, metadataToken, subprotocolToken])
      expect(tokenReadings(encode(token))).toContain(token);
    expect(metadataToken(token)).toMatch(/^[ -~]+$/);
  },
);

test('an access token is sent without hex encoding if a header can carry it', () => {
  expect(headerToken('a/b+c==é')).toBe('a/b+c==é');
  expect(metadataToken('two words')).toBe('two words');
  expect(subprotocolToken('skerry_0a_B-c')).toBe('skerry_0a_B-c');
});
