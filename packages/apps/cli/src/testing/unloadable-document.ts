import type { Client, View } from '@skerry/client';

/** Makes the document at `key` fail to load. A history that is really too long would take seconds to write. */
export function unloadableDocument(db: Client, key: string): Partial<Client> {
  const read = (): Promise<never> => Promise.reject(new Error('too long a history'));
  const broken = <Entry extends { readonly key: string; readonly view?: View<string | Uint8Array> }>(
    entry: Entry,
  ): Entry => (entry.key === key ? { ...entry, view: { ...entry.view, read } } : entry);
  return {
    list: async (prefix, options) => {
      const page = await db.list(prefix, options);
      return { ...page, entries: page.entries.map(broken) };
    },
    async *watch(target, options) {
      for await (const batch of db.watch(target, options)) yield { ...batch, events: batch.events.map(broken) };
    },
  };
}
