import { describe, expect, test } from 'vitest';
import { Scene } from './worlds/scene.ts';

const add = (value: number) => ({ type: 'counter', action: 'add', value }) as const;
const reset = { type: 'counter', action: 'reset' } as const;
const change = (value: string) => ({ type: 'document', action: 'change', value }) as const;

describe('a region that was away', () => {
  test('r1 deletes x. After a month, when nobody remembers the delete, r3 returns with x: it is gone there, too', () => {
    const scene = new Scene();
    const { r1, r3 } = scene;
    r1.sets('x');
    r3.hears(r1);
    r1.deletes();
    r1.forgetsDeletes();
    r1.cutsLogs();
    r1.joins(r3);
    expect(r1.shows()).toEqual([]);
    r3.joins(r1);
    expect(r3.shows()).toEqual([]);
    scene.heal();
  });

  test('r3 writes y over x, which r1 has deleted and forgotten: y is new to r1, and lives', () => {
    const scene = new Scene();
    const { r1, r3 } = scene;
    r1.sets('x');
    r3.hears(r1);
    r3.sets('y');
    r1.deletes();
    r1.forgetsDeletes();
    r1.cutsLogs();
    r1.joins(r3);
    expect(r1.shows()).toEqual(['y']);
    scene.heal();
    expect(r3.shows()).toEqual(['y']);
  });

  test('r1 remembers a delete that is later than y, and r2 has forgotten it: r1 says that it refused y, and y goes at r2', () => {
    const scene = new Scene();
    const { r1, r2, r3 } = scene;
    r3.sets('y');
    r1.deletes();
    r2.hears(r1);
    r2.forgetsDeletes();
    r2.hears(r3);
    expect(r2.shows()).toEqual(['y']);
    r1.hears(r3);
    expect(r1.lost).toEqual(['y']);
    r2.hears(r1);
    expect(r2.shows()).toEqual([]);
    scene.heal();
  });

  test('r1 and r2 take each other off their lists, write, delete and cut all logs: they join, and that is all', () => {
    const scene = new Scene({ keys: 4 });
    const { r1, r2 } = scene;
    for (const key of [0, 1, 2]) r1.sets(`old ${key}`, key);
    r2.hears(r1);
    r1.deletes(0);
    r2.deletes(1);
    r2.sets('newer', 2);
    r1.sets('new', 3);
    for (const region of [r1, r2]) {
      region.forgetsDeletes();
      region.cutsLogs();
    }
    r1.joins(r2);
    r2.joins(r1);
    for (const region of [r1, r2])
      expect([0, 1, 2, 3].map((key) => region.shows(key))).toEqual([[], [], ['newer'], ['new']]);
    scene.heal();
  });

  test('r1 has cut the entry that r2 needs next: r2 takes none of the later ones, but the state', () => {
    const scene = new Scene({ keys: 2 });
    const { r1, r2 } = scene;
    r1.sets('x', 0);
    r1.sets('y', 1);
    r1.cutsLogs(1);
    r2.hears(r1);
    expect(r2.shows(1)).toEqual([]);
    r2.joins(r1);
    expect([r2.shows(0), r2.shows(1)]).toEqual([['x'], ['y']]);
    scene.heal();
  });
});

describe('a state that comes in pages', () => {
  test('r2 has the page of k0, from which x is gone. Then an old entry comes, with x: r2 does not take it', () => {
    const scene = new Scene({ keys: 2 });
    const { r1, r2 } = scene;
    r1.sets('x');
    r1.deletes();
    r1.forgetsDeletes();
    const exchange = r2.beginsToJoin(r1);
    exchange.asksFor(0).arrives();
    r2.hears(r1, 1);
    exchange.asksFor(1).arrives();
    expect(r2.shows()).toEqual([]);
    scene.heal();
  });

  test('r2 had the same as r1 when it asked for k0, and has heard of x since, which is gone at r1: it asks again', () => {
    const scene = new Scene();
    const { r1, r2, r3 } = scene;
    r3.sets('x');
    r3.deletes();
    r1.hears(r3);
    r1.forgetsDeletes();
    const exchange = r2.beginsToJoin(r1);
    const page = exchange.asksFor(0);
    r2.hears(r3, 1);
    page.arrives();
    exchange.asksFor(0).arrives();
    expect(r2.shows()).toEqual([]);
    scene.heal();
  });

  test('r1 has y on its second page: r2 takes on the names of r1 after the last page, or y would count as gone', () => {
    const scene = new Scene({ keys: 2 });
    const { r1, r2 } = scene;
    r1.sets('y', 1);
    const exchange = r2.beginsToJoin(r1);
    exchange.asksFor(0).arrives();
    exchange.asksFor(1).arrives();
    expect(r2.shows(1)).toEqual(['y']);
    scene.heal();
  });

  test('r1 is put back to a backup between two pages, does not know it, and writes as much as before: r2 begins anew', () => {
    const scene = new Scene({ isTold: false });
    const { r1, r2, r3 } = scene;
    r1.backsUp();
    r1.does(change('x'));
    r3.hears(r1);
    const exchange = r2.beginsToJoin(r1);
    r1.isPutBack();
    r1.does(change('y'));
    exchange.asksFor(0).arrives();
    r2.joins(r3);
    expect(r2.shows()).toEqual(['x']);
    scene.heal();
    expect(r2.shows()).toEqual(['x', 'y']);
  });
});

describe('stamps', () => {
  // The region deleted a value with a future timestamp and then forgot the delete. Its next write must still be later
  // than the delete that other regions remember.
  test('r2 deletes what a node with a clock ahead wrote, forgets that, and writes y: r1 remembers the delete, and takes y', () => {
    const scene = new Scene();
    const { r1, r2 } = scene;
    r2.node(1).hasItsClockAhead();
    for (const value of ['a', 'b', 'c', 'd', 'e']) r2.node(1).sets(value);
    r2.node(1).handsIn();
    r2.deletes();
    r2.forgetsDeletes();
    r2.sets('y');
    r1.hears(r2);
    expect(r1.shows()).toEqual(['y']);
    scene.heal();
  });

  // If x kept its old name, its new timestamp would beat z at r1. Then x would be removed too, because r2 has seen that
  // name removed, and both values would be lost.
  test('r1 is put back to a backup, and promotes x once more, with another stamp: it is a new write, with a name of its own', () => {
    const scene = new Scene({ isTold: false });
    const { r1, r2 } = scene;
    r1.node(1).hasItsClockAhead();
    r1.node(1).sets('x');
    r1.backsUp();
    r1.node(1).handsIn();
    r1.sets('y');
    r2.sets('w');
    r2.hears(r1);
    r1.isPutBack();
    r2.sets('z');
    r1.node(1).handsIn();
    scene.heal();
    expect([r1.shows(), r2.shows()]).toEqual([['x'], ['x']]);
    expect([...r1.lost, ...r2.lost]).toContain('z');
  });

  test('x, of a clock ahead, wins over z at r2. The client writes y over its other copy of x: y is later than x, and than z', () => {
    const scene = new Scene();
    const { r1, r2 } = scene;
    r1.node(0).hasItsClockAhead();
    const x = r1.node(0).sets('x');
    r1.node(1).takes(x);
    r1.node(1).sets('y');
    r1.node(0).handsIn();
    r2.sets('z');
    r2.hears(r1);
    expect([r2.shows(), r2.lost]).toEqual([['x'], ['z']]);
    r1.node(1).handsIn();
    r1.hears(r2);
    expect(r1.shows()).toEqual(['y']);
    scene.heal();
    expect(r2.shows()).toEqual(['y']);
  });
});

describe('a client that hears nothing, and asks another node', () => {
  test('both nodes hand in the increment: it counts once', () => {
    const scene = new Scene();
    const { r1 } = scene;
    const increment = r1.node(0).takes(add(5));
    r1.node(1).takes(increment);
    r1.node(0).handsIn();
    r1.node(1).handsIn();
    expect(r1.shows()).toEqual([5]);
    scene.heal();
  });

  test('the second node saw more when it deleted the key: that is gone, too', () => {
    const scene = new Scene();
    const { r1 } = scene;
    r1.node(0).isCutOff();
    r1.does({ type: 'set', action: 'add', value: 'x' });
    const deletes = r1.node(0).takes({ type: 'key', action: 'delete' });
    r1.node(1).takes(deletes);
    r1.node(0).handsIn();
    expect(r1.shows()).toEqual(['x']);
    r1.node(1).handsIn();
    expect(r1.shows()).toEqual([]);
    scene.heal();
  });

  test('a write that was deleted before it came stays away', () => {
    const scene = new Scene();
    const { r1 } = scene;
    const x = r1.node(0).takes({ type: 'set', action: 'add', value: 'x' });
    r1.node(1).takes(x);
    r1.node(1).takes({ type: 'key', action: 'delete' });
    r1.node(1).handsIn();
    r1.node(0).handsIn();
    expect(r1.shows()).toEqual([]);
    scene.heal();
  });
});

describe('backups', () => {
  test('a region that is put back draws new names: what it writes then is new to those who know its other life', () => {
    const scene = new Scene();
    const { r1, r2 } = scene;
    r1.backsUp();
    r1.does({ type: 'set', action: 'add', value: 'x' });
    r2.hears(r1);
    r1.isPutBack();
    r1.does({ type: 'set', action: 'add', value: 'y' });
    scene.heal();
    expect(r1.shows()).toEqual(['x', 'y']);
  });
});

describe('counters and documents', () => {
  test('r2 resets a counter of which it has seen two increments, and r1 a third one: that one is left', () => {
    const scene = new Scene();
    const { r1, r2 } = scene;
    r1.does(add(1));
    r1.does(add(2));
    r2.hears(r1);
    r1.does(add(4));
    r2.does(reset);
    r1.hears(r2);
    expect(r1.shows()).toEqual([4]);
    scene.heal();
    expect(r2.shows()).toEqual([4]);
  });

  test('r2 deletes a document while r1 changes it: the change goes with it, to the ledger', () => {
    const scene = new Scene();
    const { r1, r2 } = scene;
    r1.does(change('begun'));
    r2.hears(r1);
    r1.does(change('changed'));
    r2.deletes();
    r1.hears(r2);
    expect([r1.shows(), r1.lost]).toEqual([[], ['changed']]);
    scene.heal();
    expect(r2.shows()).toEqual([]);
  });

  test('a client sends change b to two nodes. One compacts it, the other has c built on its copy of b: c stays', () => {
    const scene = new Scene();
    const { r1 } = scene;
    r1.node(1).takes(change('a'));
    const b = r1.node(1).takes(change('b'));
    r1.node(0).takes(b);
    r1.node(0).takes(change('c'));
    r1.node(1).takes({ type: 'document', action: 'compact', value: 'a and b' });
    r1.node(0).handsIn();
    r1.node(1).handsIn();
    expect(r1.shows()).toEqual(['a and b', 'c']);
    scene.heal();
  });

  test('a client sends change a to two nodes. b, built on one copy, comes before the other: who deletes b deletes a', () => {
    const scene = new Scene();
    const { r1, r2 } = scene;
    const a = r1.node(0).takes(change('a'));
    r1.node(1).takes(a);
    r1.node(0).takes(change('b'));
    r1.node(0).handsIn(1);
    r2.hears(r1);
    r2.deletes();
    r1.node(1).handsIn();
    expect(r1.shows()).toEqual(['a', 'b']);
    scene.heal();
    expect(r1.shows()).toEqual([]);
  });
});
