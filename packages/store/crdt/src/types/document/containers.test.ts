import fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { loadDocumentEngine, type DocumentEngine } from '../../index.ts';

// oxlint-disable-next-line typescript/no-explicit-any -- drafts are of any shape here
type Draft = any;

let engine: DocumentEngine;
beforeAll(async () => {
  engine = await loadDocumentEngine();
});

/** Applies each edit concurrently to `base`, and returns the merged document. */
function editConcurrently(base: readonly Uint8Array[], ...edits: readonly ((draft: Draft) => void)[]): Draft {
  return engine.read([...base, ...edits.map((edit, i) => engine.edit(base, `e${i}`, edit)!)]);
}

function chain(...edits: readonly ((draft: Draft) => void)[]): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (const [i, edit] of edits.entries()) chunks.push(engine.edit(chunks, `b${i}`, edit)!);
  return chunks;
}

const pushing =
  (item: number) =>
  (draft: Draft): void => {
    draft.lines ??= [];
    draft.lines.push(item);
  };

describe('maps, lists and texts that several editors create concurrently at one path', () => {
  it('merge into one in a new document, alongside other edits', () => {
    const made = editConcurrently(
      [],
      (draft) => {
        draft.title = 'a';
        pushing(1)(draft);
      },
      (draft) => {
        pushing(2)(draft);
        draft.owner = 'b';
        draft.settings ??= {};
        draft.settings.colour = 'red';
      },
      (draft) => {
        Object.assign(draft, { settings: {}, lines: [] });
        draft.settings.size = 3;
        draft.lines.push(3);
      },
    );
    expect(made).toEqual({ title: 'a', owner: 'b', settings: { colour: 'red', size: 3 }, lines: expect.any(Array) });
    expect(made.lines.toSorted()).toEqual([1, 2, 3]);
  });

  it('keep edits that are chained to the creating assignment, as in `(draft.list ??= []).push(1)`', () => {
    const made = editConcurrently(
      [],
      (draft) => (draft.lines ??= []).push(1),
      (draft) => (draft.lines ??= []).push(2, 2 ** 53),
      (draft) => (((draft.a ??= {}).b ??= {}).c = 'x'),
      (draft) => (((draft.a ??= {}).b ??= {}).d ??= [{}]),
    );
    expect(made).toEqual({ a: { b: { c: 'x', d: [{}] } }, lines: expect.any(Array) });
    expect(made.lines.toSorted()).toEqual([1, 2, 2 ** 53]);
    const { value } = engine.change([], 'aa', (draft: Draft) => {
      const given: unknown[] = [];
      draft.given = given;
      given.push('before');
      draft.given.push('after');
      given.push('of a copy');
      draft.old = 1;
      (draft.old = {} as Draft).now = 2;
      expect(() => (draft.bad = [] as unknown[]).push(() => 1) && draft.bad).toThrow(
        'bad[0]: a document cannot store a value',
      );
    });
    expect(value).toMatchObject({ given: ['before', 'after'], old: { now: 2 } });
  });

  it('merge into one when they are nested in an existing document, even if they replace a null', () => {
    const old = chain((draft) => void (draft.db = { hosts: { a: null } }));
    const add = (item: number) => (draft: Draft) => {
      draft.db.hosts.a ??= [];
      draft.db.hosts.a.push(item);
      draft.db.hosts.b ??= {};
      draft.db.hosts.b.tags ??= [];
      draft.db.hosts.b.tags.push(item);
    };
    const { hosts } = editConcurrently(old, add(1), add(2)).db;
    expect(hosts.a.toSorted()).toEqual([1, 2]);
    expect(hosts.b.tags.toSorted()).toEqual([1, 2]);
  });

  it('merge into one when recreated after a delete, without their old contents', () => {
    const before = chain(
      pushing(0),
      (draft) => void delete draft.lines,
      pushing(1),
      (draft) => void delete draft.lines,
    );
    expect(editConcurrently(before, pushing(2), pushing(3)).lines.toSorted()).toEqual([2, 3]);
  });

  it('merge into one, so that a text has the insertions of both editors', () => {
    const type = (word: string) =>
      engine.change([], word, (draft, text) => {
        draft['title'] ??= '';
        text.splice(['title'], 0, 0, word);
      }).change!.bytes;
    expect(engine.read([type('aa'), type('bb')])).toMatchObject({ title: expect.stringMatching(/^(aabb|bbaa)$/) });
  });

  it('are not reused when an editor assigns a new value over an existing one', () => {
    const before = chain(pushing(1));
    expect(editConcurrently(before, (draft) => void (draft.lines = []))).toEqual({ lines: [] });
  });

  it('take a bounded number of changes and bytes when one edit creates hundreds of them', () => {
    const { change } = engine.change([], 'aa', (draft: Draft) => {
      draft.table = {};
      for (let i = 0; i < 300; i++) draft.table[`row ${i}`] = {};
      draft.list = [{ a: 1 }];
      for (let i = 0; i < 30; i++) draft.list[0][`n${i}`] = {};
      for (let i = 0; i < 300; i++) draft.table[`row ${i}`].tags ??= [];
    });
    // Each of these changes is followed by one of the editor's own.
    expect(engine.inspect(change!.bytes, []).changes).toBeLessThan(135);
    expect(change!.bytes.length).toBeLessThan(16_000);
  });
});

describe('a document with initial content', () => {
  const content = {
    title: 'Untitled',
    lines: ['a'],
    tags: [],
    meta: { n: 1e300, id: 2n ** 60n + 1n, by: { name: 'x' } },
  };

  it('has that content once when several editors create it, and keeps the edits of each', () => {
    const begun = (item: string) => {
      const { change, value } = engine.begin(content, item, (draft: Draft) => {
        draft.lines.push(item);
        draft.title = 'Titled';
      });
      expect(value).toEqual({ ...content, title: 'Titled', lines: ['a', item] });
      expect(engine.inspect(change!.bytes, []).operations).toBe(change!.operations);
      return change!.bytes;
    };
    const both = engine.read([begun('bb'), begun('cc')]) as Draft;
    expect(both).toEqual({ ...content, title: 'Titled', lines: expect.any(Array) });
    expect(both.lines.toSorted()).toEqual(['a', 'bb', 'cc']);
  });

  it('shares its lists with a concurrently created document that has different initial content', () => {
    const a = engine.begin(content, 'aa', (draft: Draft) => void draft.tags.push(1)).change!;
    const b = engine.begin({ tags: [], more: {} }, 'bb', (draft: Draft) => void draft.tags.push(2)).change!;
    expect((engine.read([a.bytes, b.bytes]) as Draft).tags.toSorted()).toEqual([1, 2]);
  });

  it('is written in few changes, however large it is', () => {
    const row = { name: 'n', tags: ['a'], by: { id: 1 } };
    const rows = Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`row ${i}`, row]));
    const large = { table: rows, few: { deep: { a: [rows] } }, ...rows };
    const { change, value } = engine.begin(large, 'aa', () => undefined);
    expect(value).toEqual(large);
    expect(engine.inspect(change!.bytes, []).changes).toBeLessThan(135);
  });

  it('produces no change if the content is empty', () => {
    expect(engine.begin({}, 'aa', () => undefined)).toEqual({ change: null, value: {} });
  });
});

describe('a document with a random edit history', () => {
  const maps = fc.array(fc.constantFrom('m', 'n'), { maxLength: 3 });
  const place = fc.record({ maps, list: fc.constantFrom('k', 'l') });
  type Place = typeof place extends fc.Arbitrary<infer P> ? P : never;

  const add = (root: Draft, { maps: way, list }: Place, item: string): void => {
    const holder = way.reduce((at, name) => (at[name] ??= {}), root);
    (holder[list] ??= []).push(item);
  };
  const past = fc.array(fc.record({ place, isDelete: fc.boolean() }), { maxLength: 6 });

  it('keeps all concurrent additions, even when each editor has to create the parent maps', () => {
    fc.assert(
      fc.property(
        past,
        fc.array(fc.array(place, { minLength: 1, maxLength: 3 }), { minLength: 2, maxLength: 4 }),
        (before, adding) => {
          const base: Uint8Array[] = [];
          for (const [i, { place: at, isDelete }] of before.entries()) {
            const { change } = engine.change(base, 'bb', (draft) => {
              if (isDelete) delete draft[at.maps[0] ?? at.list];
              else add(draft, at, `old ${i}`);
            });
            if (change !== null) base.push(change.bytes);
          }
          const edits = adding.map((places, i) => (draft: Draft) => {
            for (const [j, at] of places.entries()) add(draft, at, `new ${i}.${j}`);
          });
          const text = JSON.stringify(editConcurrently(base, ...edits));
          for (const [i, places] of adding.entries())
            for (const j of places.keys()) expect(text).toContain(`"new ${i}.${j}"`);
        },
      ),
      { numRuns: 15 },
    );
  });
});

describe('a document that editors change sequentially', () => {
  const name = fc.constantFrom('a', 'b');
  const value = fc.constantFrom<unknown>({}, [], '', null, 1, 'text', { a: {} }, ['x']);
  const step = fc.record({ path: fc.array(name, { maxLength: 2 }), name, value: fc.option(value, { nil: undefined }) });
  type Step = typeof step extends fc.Arbitrary<infer S> ? S : never;

  /** Sets the property, deletes it (undefined), or appends to it if it is a list. */
  const take = (root: Draft, { path, name: last, value: given }: Step): void => {
    const holder = path.reduce((at, key) => (typeof at === 'object' && at !== null ? at[key] : undefined), root);
    if (typeof holder !== 'object' || holder === null || Array.isArray(holder)) return;
    if (given === undefined) delete holder[last];
    else if (Array.isArray(holder[last]) && typeof given === 'string') holder[last].push(given);
    else holder[last] = structuredClone(given);
  };

  it('matches a plain object through creations, deletions and re-creations', () => {
    const edits = fc.array(fc.array(step, { minLength: 1, maxLength: 4 }), { maxLength: 8 });
    fc.assert(
      fc.property(edits, (all) => {
        const plain: Draft = {};
        const chunks: Uint8Array[] = [];
        for (const [i, steps] of all.entries()) {
          for (const each of steps) take(plain, each);
          const { change, value: shown } = engine.change(chunks, `e${i % 3}`, (draft) => {
            for (const each of steps) take(draft, each);
          });
          if (change !== null) chunks.push(change.bytes);
          expect(shown).toEqual(plain);
        }
        expect(engine.read(chunks)).toEqual(plain);
        expect(engine.read([engine.compact(chunks).bytes])).toEqual(plain);
      }),
      { numRuns: 15 },
    );
  });
});
