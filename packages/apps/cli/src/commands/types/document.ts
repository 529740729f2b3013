import { assert } from '@skerry/base';
import { documentChange, SkerryError } from '@skerry/client';
import type { Shown } from '../../shared/output/shown.ts';
import { docCommand } from './document-command.ts';
import type { CliTypeOf } from './type.ts';
import { viewResult } from './typed.ts';

export const document: CliTypeOf<'document'> = {
  command: (cli) => docCommand({ cli, type: document }),
  read: async (client, key, options) => viewResult(await client.document(key).get(options), shown),
  async update(client, { key, change }, options) {
    if ('changes' in change) return viewResult(await client.document(key).apply(change.changes, options), () => null);
    const handle = client.document(key);
    if ('edit' in change) return viewResult(await handle.change(change.edit, options), shown);
    const { type: _, content, ...from } = change;
    return viewResult(await handle.save(content, { ...options, ...from, mergeStrings: true }), shown);
  },
  /** A listing has the chunks, and does not load the document, which may not fit in memory. */
  async readStored(client, key, options) {
    const { entries, timeout, region } = await client.list(key, { ...options, as: 'bytes', limit: 1 });
    const entry = entries.find((one) => one.key === key);
    if (entry !== undefined && entry.view?.type !== 'document')
      throw new SkerryError({ code: 'WRONG_TYPE', detail: 'the key holds a value of another type' });
    return { ...entry, valid: !timeout, timeout, region, version: entry?.version ?? null, view: entry?.view ?? null };
  },
  changesTo: (stored, now) => (Buffer.concat(chunksOf(now)).equals(stored.changes) && now !== null ? [] : [stored]),
  toValueChange(change, now) {
    assert('changes' in change, 'an import or a restore writes saved changes');
    const { changes: bytes, operations } = change;
    if (now !== null || operations === undefined) return documentChange(bytes, chunksOf(now));
    return { type: 'document', action: 'change', bytes, operations };
  },
  restore: (loser) => [{ type: 'document', changes: Buffer.concat(chunksOf(loser)) }],
};

function chunksOf(value: Shown | null): readonly Uint8Array[] {
  return value !== null && 'chunks' in value ? (value.chunks as readonly Uint8Array[]) : [];
}

function shown(document: unknown): Shown {
  return { type: 'document', read: () => Promise.resolve(document) };
}
