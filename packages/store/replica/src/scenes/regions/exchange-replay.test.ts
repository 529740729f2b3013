import { partitionId, regionId } from '@skerry/base';
import { expect, it } from 'vitest';
import { encodeLinkFrame, type LinkMessage } from '../../regions/frames/link-message.ts';
import { header, started } from '../../testing/evictions.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

/** r1 writes the key and trims its log, so the rebuilt r2 needs anti-entropy to get it. */
function writeAndRebuild(world: RegionsWorld, key: string): void {
  world.ask('r1', set(key, 'v'));
  world.run(3_000);
  world.stopRegion('r2');
  world.world('r2').wipe('n1');
  world.startRegion('r2');
  world.awaitLeaders();
  const { origin, origins } = header(world, 'r1');
  world.until(() => header(world, 'r2').origins.get(origin)?.applied === origins.get(origin)?.applied);
}

// Found by the simulator: `--voters`, seed 1714173836.
it('I9: a rebuilt region ignores the response to a request that its previous incarnation sent', () => {
  const world = started(2);
  let earlier: LinkMessage | undefined;
  world.passes = (from, _, message) => {
    if (from === 'r2' && message.kind === 'keysAsk') earlier ??= message;
    return true;
  };
  writeAndRebuild(world, 'a');
  const frame = encodeLinkFrame(partitionId(0), earlier as LinkMessage);

  // The link loses the first request for keys, and delivers the earlier one instead.
  let isLost = false;
  world.passes = (from, _, { kind }) => {
    if (from !== 'r2' || kind !== 'keysAsk' || isLost) return true;
    isLost = true;
    world.world('r1').linkEvent('n1', (core, now) => core.receiveFrame(regionId('r2'), frame, now));
    return false;
  };
  writeAndRebuild(world, 'b');
  expect(isLost).toBe(true);
  expect(['a', 'b'].map((key) => valueOf(world.ask('r2', get(key))))).toEqual(['v', 'v']);
});
