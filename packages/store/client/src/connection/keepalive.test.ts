import { beforeEach, describe, expect, it } from 'vitest';
import { defaultTiming } from '../connect.ts';
import { Keepalive } from './keepalive.ts';

let heardBytes: number;
let bufferedBytes: number;
let keepalive: Keepalive;
beforeEach(() => {
  heardBytes = 0;
  bufferedBytes = 0;
  const socket = {
    send: () => {},
    close: () => {},
    heardBytes: () => heardBytes,
    bufferedBytes: () => bufferedBytes,
  };
  keepalive = new Keepalive(socket, defaultTiming, 1_000);
  keepalive.setAwaiting(true);
  keepalive.opened(1_000);
  keepalive.greeted(1_000);
});

describe('the keepalive check', () => {
  it('declares a node dead 650 ms after its last byte', () => {
    expect(keepalive.beat(1_100)).toEqual({ kind: 'ping', untilMs: 1_200 });
    expect(keepalive.isSuspect(1_199)).toBe(false);
    expect(keepalive.beat(1_200)).toEqual({ kind: 'wait', untilMs: 1_650 });
    expect(keepalive.isSuspect(1_200)).toBe(true);
    expect(keepalive.beat(1_650)).toMatchObject({ kind: 'dead' });
  });

  it('counts any received byte as a sign of life, and pings again after the next silence', () => {
    keepalive.beat(1_100);
    heardBytes += 1;
    expect(keepalive.isSuspect(1_250)).toBe(false);
    expect(keepalive.heardMs(1_260)).toBe(1_250);
    keepalive.beat(1_300);
    expect(keepalive.beat(1_450)).toMatchObject({ kind: 'ping' });
  });

  it('pings ever less often while the node responds only to pings, until a call begins or ends (I29)', () => {
    const pingsMs: number[] = [];
    for (let nowMs = 1_000; nowMs <= 9_000; nowMs += 50) {
      if (nowMs === 8_500) keepalive.setAwaiting(true);
      if (keepalive.beat(nowMs).kind !== 'ping') continue;
      pingsMs.push(nowMs - 1_000);
      keepalive.frame(8, nowMs);
    }
    expect(pingsMs).toEqual([100, 300, 700, 1_500, 3_100, 5_100, 7_100, 7_500, 7_700]);
  });

  it('waits for as long as the node has recently been late before it pings again', () => {
    keepalive.measured(700, 1_000);
    expect(keepalive.beat(1_100)).toMatchObject({ kind: 'ping' });
    keepalive.frame(8, 1_200);
    expect(keepalive.beat(1_300)).toEqual({ kind: 'wait', untilMs: 1_900 });
  });

  it('checks in time for the next ping, although it gives a late node longer for the pong', () => {
    keepalive.measured(700, 1_000);
    expect(keepalive.beat(1_100)).toEqual({ kind: 'ping', untilMs: 1_800 });
    expect(keepalive.beat(1_800)).toEqual({ kind: 'wait', untilMs: 2_500 });
    expect(keepalive.beat(2_500)).toEqual({ kind: 'wait', untilMs: 2_600 });
  });

  it('counts a pause of the client process neither as silence nor as a sign of life', () => {
    keepalive.beat(1_100);
    keepalive.beat(1_200);
    expect(keepalive.beat(9_000)).toMatchObject({ kind: 'wait' });
    expect(keepalive.isSuspect(9_000)).toBe(false);
    expect(keepalive.heardMs(9_000)).toBe(1_000);
    keepalive.beat(9_100);
    expect(keepalive.beat(9_550)).toMatchObject({ kind: 'dead' });
  });

  it('allows a distant node two extra round trips for its pong', () => {
    const far = new Keepalive({ send: () => {}, close: () => {}, bufferedBytes: () => 0 }, defaultTiming, 1_000);
    far.setAwaiting(true);
    far.greeted(1_250);
    expect(far.beat(1_250)).toEqual({ kind: 'ping', untilMs: 1_250 + 500 + 100 });
    expect(far.isSuspect(1_849)).toBe(false);
    expect(far.isSuspect(1_850)).toBe(true);
  });
});
