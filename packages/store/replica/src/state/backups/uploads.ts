import { ByteReader, clientId, type ClientId } from '@skerry/base';
import type { Upload } from '@skerry/api';
import { hex } from '../../store/keys.ts';
import type { Machine } from '../machine.ts';
import { bytes, encoded, record, text } from '../encoding/record.ts';

/*
 * The staged parts of restores that exceed a frame. They are neither visible nor sent to other regions. An upload that
 * is never completed is deleted with its client's retry record (I26).
 */

/** An upload, and the number of one of its parts. */
export interface PartName extends Upload {
  readonly client: ClientId;
  readonly key: string;
}

const partLayout = record<{ readonly key: string; readonly data: Uint8Array }>({ key: text, data: bytes });

export function stagePart(machine: Machine, name: PartName, data: Uint8Array): void {
  const stored = encoded(partLayout, { key: name.key, data }, data.length + 3 * name.key.length + 16);
  machine.store.defer(`${prefixOf(machine, name)}${hex(name.part, 4)}`, stored);
}

/** Removes the upload, and returns the parts before `last`. Returns null if one is missing, or belongs to another key. */
export function takeParts(machine: Machine, last: PartName): Uint8Array[] | null {
  const prefix = prefixOf(machine, last);
  const records = Array.from(machine.store.scan(rangeOf(prefix)), ({ key, value }) => ({
    name: key,
    ...partLayout.read(new ByteReader(value.slice())),
  }));
  for (const { name } of records) machine.store.deferDelete(name);
  const isComplete =
    records.length === last.part &&
    records.every(({ name, key }, part) => key === last.key && name === `${prefix}${hex(part, 4)}`);
  return isComplete ? records.map(({ data }) => data) : null;
}

/** Deletes the uploads of the clients whose retry records have expired. */
export function dropAbandonedUploads({ store, keys, retries }: Machine): void {
  const all = keys.range('U');
  for (let { from } = all; ;) {
    const [first] = Array.from(store.scan({ from, to: all.to, limit: 1 }), ({ key }) => key);
    if (first === undefined) return;
    const client = clientId(first.slice(all.from.length, first.indexOf('/', all.from.length)));
    const range = rangeOf(`${all.from}${client}/`);
    if (retries.find(client) === null)
      for (const name of Array.from(store.scan(range), ({ key }) => key)) store.deferDelete(name);
    from = range.to;
  }
}

function prefixOf({ keys }: Machine, { client, id }: PartName): string {
  return `${keys.range('U').from}${client}/${hex(id, 14)}/`;
}

/** The range of the names that start with `prefix`, which ends in a slash. */
function rangeOf(prefix: string): { readonly from: string; readonly to: string } {
  return { from: prefix, to: `${prefix.slice(0, -1)}0` };
}
