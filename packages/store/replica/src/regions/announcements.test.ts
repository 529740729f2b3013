import { expect, it } from 'vitest';
import { RegionsWorld } from '../testing/regions-world.ts';
import { isAnnouncement } from './link-message.ts';

/** Runs until r1 sends r2 a heartbeat, and returns whether an announcement came first. */
function announcesFirst(world: RegionsWorld, kind: string, begin = (): void => {}): boolean {
  const sent: string[] = [];
  world.passes = (from, _to, message) => {
    if (from === 'r1') sent.push(isAnnouncement(message) ? 'announcement' : message.kind);
    return true;
  };
  begin();
  world.until(() => sent.includes(kind));
  return sent.slice(0, sent.indexOf(kind)).includes('announcement');
}

it.each([
  ['heartbeat', ['r1', 'r2']],
  ['beat', []],
])('a region announces itself before its first %s, at the start and after a reconnection', (kind, upgraded) => {
  const world = new RegionsWorld({ nodes: [1, 1], upgraded });
  expect(announcesFirst(world, kind)).toBe(true);
  world.cut('r1', 'r2');
  world.run(300);
  expect(announcesFirst(world, kind, () => world.heal())).toBe(true);
});
