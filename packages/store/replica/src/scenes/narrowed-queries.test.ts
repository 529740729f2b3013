import type { Answer, ControlOperation, Operation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { answerOf, historyQuery, withHistory } from '../testing/history.ts';
import { RegionsWorld } from '../testing/regions-world.ts';
import { set, type World } from '../testing/world.ts';

/* I17: the pages of a narrowed query do not depend on the keys outside its prefixes. */

const within = ['a/', 'c/'];
const own = ['a/1', 'a/2', 'c/1'];
const foreign = ['0', 'b/1', 'b/2', 'd'];
const mixed = ['0', 'a/1', 'b/1', 'a/2', 'b/2', 'c/1', 'd'];

/** The keys of each page, with one entry per page. */
function pagesOf(ask: (operation: Operation) => Answer, query: Operation): string[][] {
  const pages: string[][] = [];
  for (let before = {}; ;) {
    const page = ask({ ...query, within, limit: 1, ...before } as Operation);
    if (page.kind !== 'history' && page.kind !== 'conflicts') throw new Error(JSON.stringify(page));
    pages.push(page.entries.map(({ key }) => key));
    if (page.next === null) return pages;
    before = { before: page.next };
  }
}

function watch(world: World, cursor: string | null, at = 'n1'): () => string[][] {
  const call = world.call(at, { kind: 'watch', key: '', prefix: true, cursor, within } as ControlOperation);
  world.run(200);
  return () => call.answers.map((page) => answerOf(page, 'watch').events.map(({ key }) => key));
}

describe.each([
  ['one partition', { nodeCount: 1 }],
  ['partitions on other nodes', { nodeCount: 4, replication: 2, partitionCount: 4 }],
])('with %s', (_, options) => {
  it('a history query that is restricted to some prefixes returns no page for changes outside them', () => {
    const { ask } = withHistory(options);
    for (const key of mixed) ask(set(key, 'v'));
    expect(pagesOf(ask, historyQuery('', { prefix: true }))).toEqual([['c/1'], ['a/2'], ['a/1']]);
  });

  it('a watch that is restricted to some prefixes gets no page and no event for other keys', () => {
    const { world, ask } = withHistory(options);
    // A partition that moves restarts its watches, which then send an empty page.
    world.run(5_000);
    const { cursor } = answerOf(ask({ kind: 'watch', key: '', prefix: true, cursor: null }), 'watch');
    const live = watch(world, null);
    for (const key of foreign) ask(set(key, 'v'));
    world.run(100);
    expect(live()).toEqual([[]]);
    for (const key of mixed) ask(set(key, 'v'));
    for (const pages of [live, watch(world, cursor), watch(world, '')]) expect(pages().flat().toSorted()).toEqual(own);
  });
});

it('large values outside the allowed prefixes do not affect how a restricted watch is paged', () => {
  const { world, ask } = withHistory({ nodeCount: 1 });
  const { cursor } = answerOf(ask({ kind: 'watch', key: '', prefix: true, cursor: null }), 'watch');
  for (const key of mixed) ask(set(key, own.includes(key) ? 'v' : 'x'.repeat(300_000)));
  for (const from of [cursor, '']) expect(watch(world, from)()).toEqual([own]);
});

it('a conflict query that is restricted to some prefixes returns no page for conflicts outside them', () => {
  const world = new RegionsWorld({ nodes: [1, 1] });
  world.awaitLeaders();
  world.cut('r1', 'r2');
  for (const region of world.regions) for (const key of mixed) world.ask(region, set(key, region));
  world.heal();
  world.until(() => world.isConverged());
  const query = { kind: 'conflicts', prefix: '', limit: 1 } as const;
  expect(pagesOf((operation) => world.ask('r1', operation), query)).toEqual([['c/1'], ['a/2'], ['a/1']]);
});
