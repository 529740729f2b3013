import { describe, expect, test } from 'vitest';
import { Scene } from './worlds/scene.ts';

const add = (value: number) => ({ type: 'counter', action: 'add', value }) as const;
const reset = { type: 'counter', action: 'reset' } as const;
const change = (value: string) => ({ type: 'document', action: 'change', value }) as const;

describe('the merge model, when a region reconnects:', () => {
  test('a deleted value does not reappear after its tombstone is collected', () => {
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

  test('a write survives a concurrent delete whose tombstone is already collected', () => {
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

  test('a write that loses to a tombstone in one region is also removed from a region that has already collected that tombstone', () => {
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

  test('regions that evicted each other and truncated their logs converge through state transfer', () => {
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

  test('a region that misses a truncated log entry skips the later entries, and catches up by state transfer', () => {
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

describe('the merge model, during a paged state transfer:', () => {
  test('an old log entry does not bring back a value that an applied page showed as deleted', () => {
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

  test('an empty page is ignored if the receiver changed the key after its digest had matched that of the sender', () => {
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

  test('a record on a later page is not mistaken for a deleted record', () => {
    const scene = new Scene({ keys: 2 });
    const { r1, r2 } = scene;
    r1.sets('y', 1);
    const exchange = r2.beginsToJoin(r1);
    exchange.asksFor(0).arrives();
    exchange.asksFor(1).arrives();
    expect(r2.shows(1)).toEqual(['y']);
    scene.heal();
  });

  test('a page is ignored if the sender was restored from a backup after the transfer began', () => {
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

describe('timestamps in the merge model:', () => {
  // The region deleted a value with a future timestamp and then forgot the delete. Its next write must still be later
  // than the delete that other regions remember.
  test('a write that follows the delete of a future-dated value wins over that value, even after the tombstone is collected', () => {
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

  // If x kept its old dot, its new timestamp would beat z at r1. Then x would be removed too, because r2 has seen that
  // dot removed, and both values would be lost.
  test('a pending write gets a new ID if a region that was restored from a backup commits it again with a different timestamp', () => {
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

  test('a write that overwrites a duplicate of a future-dated write also wins over the values that lost to the original', () => {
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

describe('the merge model, when a client retries at another node:', () => {
  test('an increment that both nodes submit counts once', () => {
    const scene = new Scene();
    const { r1 } = scene;
    const increment = r1.node(0).takes(add(5));
    r1.node(1).takes(increment);
    r1.node(0).handsIn();
    r1.node(1).handsIn();
    expect(r1.shows()).toEqual([5]);
    scene.heal();
  });

  test('a retried delete also removes the set elements that only the node of the retry had seen', () => {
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

  test('a pending write that was deleted before it was committed stays deleted', () => {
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

describe('backups in the merge model:', () => {
  test('a restored region does not reuse write IDs, so other regions accept its new writes', () => {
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

describe('counters and documents in the merge model:', () => {
  test('a counter reset keeps a concurrent increment that it had not seen', () => {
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

  test('deleting a document moves a concurrent change to the conflict ledger', () => {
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

  test('a document change survives when another node compacts a duplicate of the retried change that it depends on', () => {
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

  test('deleting a document also removes a late duplicate of its first change', () => {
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
