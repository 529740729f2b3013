import { describe, expect, test } from 'vitest';
import { newContact, parsePong, timeoutOfPing } from './contact.ts';

describe('the response to a ping', () => {
  test('names the node and its JetStream domain', () => {
    expect(parsePong('{"node":"skerry.c.node.eu=2ewest.ab12","name":"n1","domain":"hub"}')).toEqual({
      node: 'skerry.c.node.eu=2ewest.ab12',
      name: 'n1',
      domain: 'hub',
    });
    expect(parsePong('{"node":"a","domain":null}')?.domain).toBeNull();
    expect(parsePong('{"node":"a","domain":""}')?.domain).toBeNull();
  });

  test.each(['', 'null', '{}', '{"node":1}', '{"node":"a b"}', '{"node":"a.>"}', '{"node":"*"}'])(
    'is rejected if it is %j',
    (text) => {
      expect(parsePong(text)).toBeNull();
    },
  );
});

describe('a link that fails at time 0 while frames replace its pings', () => {
  const timing = { pingMs: 500, pingTimeoutMs: 1_000 };

  /** The times at which three pings in a row time out. With a ping in every interval, they are 1500, 2500 and 3500. */
  function timeouts(vouchedAtMs: number, firstPingMs: number) {
    const contact = { ...newContact('bounce'), node: 'n1', up: true, workedAtMs: 0, vouchedAtMs };
    let nowMs = firstPingMs;
    return [0, 1, 2].map((pingsMissed) => (nowMs += timeoutOfPing({ ...contact, pingsMissed }, nowMs, timing)));
  }

  test('is noticed as early as with regular pings if the remote node hangs', () => {
    expect(timeouts(0, 1_000)).toEqual([1_500, 2_500, 3_500]);
  });

  test('is down as early as with regular pings if only one direction fails', () => {
    expect(timeouts(750, 1_800)).toEqual([2_300, 2_800, 3_500]);
  });
});
