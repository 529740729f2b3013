import type { Shown } from '../output/shown.ts';
import { docCommand } from './document-command.ts';
import type { CliTypeOf } from './type.ts';
import { viewResult } from './typed.ts';

export const document: CliTypeOf<'document'> = {
  command: (cli) => docCommand({ cli, type: document }),
  read: async (client, key, options) => viewResult(await client.document(key).get(options), shown),
  async update(client, { key, change }, options) {
    if ('changes' in change) return viewResult(await client.document(key).apply(change.changes, options), () => null);
    const { edit, initial } = change;
    const handle = client.document(key, initial === undefined ? {} : { initial });
    return viewResult(await handle.change(edit, options), shown);
  },
  changesTo: ({ changes }) => [{ type: 'document', changes }],
  restore: (loser) =>
    ('chunks' in loser ? (loser.chunks as readonly Uint8Array[]) : []).map((changes) => ({
      type: 'document',
      changes,
    })),
};

function shown(document: unknown): Shown {
  return { type: 'document', read: () => Promise.resolve(document) };
}
