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
  keepalive.awaiting = true;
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
    expect(keepalive.beat(1_350)).toMatchObject({ kind: 'ping' });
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
    far.awaiting = true;
    far.greeted(1_250);
    expect(far.beat(1_250)).toEqual({ kind: 'ping', untilMs: 1_250 + 500 + 100 });
    expect(far.isSuspect(1_849)).toBe(false);
    expect(far.isSuspect(1_850)).toBe(true);
  });
});
