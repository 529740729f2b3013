import { describe, expect, it } from 'vitest';
import { Absence, lookEveryMs, witnessMs } from './failure-detector.ts';

const urls = ['ws://a/', 'ws://b/'];
const goneMs = 1_000;
const refused = { silent: false };
const silent = { silent: true };

/** Looks every `everyMs` until the region is called gone; how long that took, or null: not within a minute. */
function goneAfterMs(
  ends: Readonly<Record<string, { readonly silent: boolean }>>,
  {
    everyMs = lookEveryMs,
    hasTriedAll = true,
    heard = () => 0,
    witness = (nowMs: number) => nowMs,
  }: {
    readonly everyMs?: number;
    readonly hasTriedAll?: boolean;
    readonly heard?: (nowMs: number) => number;
    readonly witness?: (nowMs: number) => number;
  } = {},
): number | null {
  const absence = new Absence(0, 0);
  for (let nowMs = everyMs; nowMs <= 60_000; nowMs += everyMs) {
    absence.look(nowMs, { heardMs: heard(nowMs), witnessHeardMs: witness(nowMs) });
    absence.expireRefusals(goneMs);
    for (const [url, end] of Object.entries(ends)) absence.failed(url, end);
    if (absence.isGone({ urls, hasTriedAll, goneMs })) return nowMs;
  }
  return null;
}

const allRefuse = { 'ws://a/': refused, 'ws://b/': refused };
const oneIsSilent = { 'ws://a/': refused, 'ws://b/': silent };

describe('a region counts as down', () => {
  it('after the timeout goneMs if all its nodes refuse connections, and after three times as long if some are silent', () => {
    expect(goneAfterMs(allRefuse)).toBe(goneMs);
    expect(goneAfterMs(oneIsSilent)).toBe(3 * goneMs);
    expect(goneAfterMs({ 'ws://a/': refused })).toBe(3 * goneMs);
  });

  it('just as soon if the timers of a busy client process are a little late', () => {
    expect(goneAfterMs(allRefuse, { everyMs: 2.5 * lookEveryMs })).toBe(goneMs);
    expect(goneAfterMs(oneIsSilent, { everyMs: 2.5 * lookEveryMs })).toBe(3 * goneMs);
  });

  it('later if the client process is often paused', () => {
    expect(goneAfterMs(allRefuse, { everyMs: 4 * lookEveryMs })).toBe(4 * goneMs);
  });

  it('ten times later than usual if some nodes were not dialed, or if nodes send data but complete no handshake', () => {
    expect(goneAfterMs(oneIsSilent, { hasTriedAll: false })).toBe(30 * goneMs);
    expect(goneAfterMs(oneIsSilent, { heard: (nowMs) => nowMs })).toBe(30 * goneMs);
  });

  it('only while the client receives data from another region', () => {
    expect(goneAfterMs(allRefuse, { witness: () => Number.NEGATIVE_INFINITY })).toBeNull();
    expect(goneAfterMs(oneIsSilent, { witness: (nowMs) => nowMs - witnessMs - 1 })).toBeNull();
  });
});
