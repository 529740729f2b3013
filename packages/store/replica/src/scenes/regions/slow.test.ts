import { describe, expect, it } from 'vitest';
import type { LinkMessage } from '../../regions/frames/link-message.ts';
import { defaultLimits } from '../../node/core-api.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

const keys = 60;
const valueBytes = 20_000;

/**
 * r2 catches up with the writes that r1 made during a network partition. Every response takes longer than the retry
 * timeout.
 */
function catchUp(options: RegionsOptions, bytesOf: (message: LinkMessage) => number): number {
  const world = new RegionsWorld({
    nodes: [1, 1],
    timing: { linkRetryMs: 200 },
    frameDelayMs: 300,
    delayMsMax: 1,
    ...options,
  });
  world.awaitLeaders();
  world.run(2_000);
  world.cut('r1', 'r2');
  for (let i = 0; i < keys; i++) world.ask('r1', set(`k${i}`, 'x'.repeat(valueBytes)));
  world.run(2_000);
  let bytes = 0;
  world.passes = (from, _to, message) => {
    if (from === 'r1') bytes += bytesOf(message);
    return true;
  };
  world.heal();
  world.until(() => world.isConverged(), 60_000, 'convergence');
  return bytes;
}

const sum = (parts: readonly (Uint8Array | null)[]): number =>
  parts.reduce((all, part) => all + (part?.length ?? 0), 0);

describe('a slow response from a region', () => {
  it('does not cause log entries to be sent twice', () => {
    const bytes = catchUp({}, (message) => (message.kind === 'entries' ? sum(message.entries) : 0));
    expect(bytes / (keys * valueBytes)).toBeLessThan(1.1);
  });

  it('does not cause the values of a state exchange to be sent twice', () => {
    const limits = { ...defaultLimits, regionLogBytesMax: 2_000 };
    const bytes = catchUp({ limits }, (message) =>
      sum(
        message.kind === 'values'
          ? message.values.map(({ value }) => value)
          : message.kind === 'pagePart'
            ? [message.bytes]
            : [],
      ),
    );
    expect(bytes / (keys * valueBytes)).toBeGreaterThan(0.9);
    expect(bytes / (keys * valueBytes)).toBeLessThan(1.1);
  });

  it('does not stop the sender from resending a frame that was really lost', () => {
    let entries = 0;
    const world = new RegionsWorld({ nodes: [1, 1] });
    world.awaitLeaders();
    world.ask('r1', set('before', 'v'));
    world.until(() => world.isConverged(), 5_000, 'the first');
    // The last frame is lost, and nothing follows that would show the gap.
    world.passes = (_from, _to, message) => message.kind !== 'entries' || message.entries.length === 0 || ++entries > 1;
    world.ask('r1', set('k', 'v'));
    world.until(() => entries > 0, 5_000, 'it was sent');
    world.until(() => world.isConverged(), 3_000, 'convergence');
    expect(entries).toBe(2);
  });
});
