import { expect, it } from 'vitest';
import { RegionsWorld } from '../../testing/regions-world.ts';

/** Runs until r1 sends r2 a beat, and returns whether an announcement came first. */
function announcesFirst(world: RegionsWorld, begin = (): void => {}): boolean {
  const sent: string[] = [];
  world.passes = (from, _to, message) => {
    if (from === 'r1') sent.push(message.kind);
    return true;
  };
  begin();
  world.until(() => sent.includes('beat'));
  return sent.slice(0, sent.indexOf('beat')).includes('announcement');
}

it('a region announces itself before its first beat, at the start and after a reconnection', () => {
  const world = new RegionsWorld({ nodes: [1, 1] });
  expect(announcesFirst(world)).toBe(true);
  world.cut('r1', 'r2');
  world.run(300);
  expect(announcesFirst(world, () => world.heal())).toBe(true);
});
