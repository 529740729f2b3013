import { test, type PlantedBug } from './lib/bug.ts';

const crdt = 'packages/store/crdt/src';
const map = `${crdt}/types/map`;
const scenes = 'packages/store/replica/src/scenes';

/** Bugs in the merge of maps. */
export const mapBugs: readonly PlantedBug[] = [
  {
    name: 'map-forgets-an-early-removal',
    what: 'A field that was replaced before its write arrived comes back with that write.',
    edits: [{ file: `${map}/fields.ts`, find: ' && !a.removedEarly.has(entryName(entry))', replace: '' }],
    caughtBy: test(
      `${crdt}/types/map/map.test.ts`,
      'operations give the same state in any order, even one that is not causal',
    ),
  },
  {
    name: 'map-keeps-its-removals',
    what: 'A map remembers every replaced field, so it grows with its writes.',
    edits: [
      {
        file: `${map}/fields.ts`,
        find: '.filter(({ dot }) => !a.writes.context.has(dot))',
        replace: '.map((entry) => ({ ...entry, dot: { ...entry.dot, sequence: entry.dot.sequence + 2 ** 30 } }))',
      },
    ],
    caughtBy: test(`${scenes}/regions/maps.test.ts`, 'the size of a map does not grow with the number of its writes'),
  },
  {
    name: 'map-digest-ignores-fields',
    what: 'The digest of a map covers only its writes, so anti-entropy misses which of their fields remain.',
    edits: [{ file: `${crdt}/digest-hash.ts`, find: 'words.push(field.charCodeAt(at))', replace: 'words.at(0)' }],
    caughtBy: test(`${crdt}/types/map/map.test.ts`, 'the digest shows which fields of a write remain'),
  },
  {
    name: 'map-duplicate-replaces-all-fields',
    what: 'The duplicate of a retried write takes the place of the original, and so brings back a removed field.',
    edits: [
      {
        file: `${map}/map.ts`,
        find: 'return { ...write, fields: [], replaced:',
        replace: 'return { ...write, replaced:',
      },
    ],
    caughtBy: test(
      `${scenes}/overtaken-duplicates.test.ts`,
      'removes from the first attempt of a map only the fields that it names',
    ),
  },
];
