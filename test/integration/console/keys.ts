import type { Client } from '@skerry/client';
import type { HttpSchemaBody } from '@skerry/protocol';
import { until } from '../../../packages/apps/server/src/testing/until.ts';

/** Values that a careless page would run, turn around, or choke on; and what it has to show of each. */
export const nasty = [
  {
    what: 'HTML with a script',
    key: 'nasty/html',
    value: '<img src=x onerror="injected=1"><script>injected=1</script>',
    shows: '<script>injected=1</script>',
  },
  {
    what: 'reversed by a Unicode direction override',
    key: 'nasty/override',
    value: 'invoice\u202Efdp.exe',
    shows: 'U+202E',
  },
  { what: 'broken JSON', key: 'nasty/json', value: '{"a": 1,', shows: '{"a": 1,' },
  { what: 'binary', key: 'nasty/binary', value: Uint8Array.of(0xff, 0x00, 0x41), shows: 'ff 00 41' },
  { what: 'half a mebibyte long', key: 'nasty/long', value: 'x'.repeat(512 * 1_024), shows: 'Text, 512 KiB' },
  { what: 'empty', key: 'nasty/empty', value: '', shows: 'empty' },
] as const;

/** A region rejects bounded counters until the other regions have announced their support, shortly after they connect. */
function addTickets(db: Client): Promise<void> {
  const isAdded = async (): Promise<boolean> => {
    try {
      return (await db.boundedCounter('tickets').add(500)).valid;
    } catch (error) {
      if ((error as { code?: string }).code === 'UPGRADE_FIRST') return false;
      throw error;
    }
  };
  return until('all regions to announce bounded counters', isAdded, 30_000);
}

/** Something of every kind. */
export async function fill(db: Client): Promise<void> {
  const settings = JSON.stringify({
    name: 'shop',
    limits: { cart: 20, price: 99.5 },
    regions: ['eu', 'us'],
    beta: true,
  });
  await Promise.all([
    db.set('app/mode', 'fast'),
    db.set('app/settings', settings),
    db.counter('visits').add(1_234_567),
    addTickets(db),
    db.setOf('tags').add('red'),
    db.setOf('tags').add('blue'),
    db.flag('beta').enable(),
    db.document<{ lines?: string[] }>('note').change((draft) => {
      draft.lines = ['bread', 'milk'];
    }),
    ...nasty.map(({ key, value }) => db.set(key, value)),
    ...Array.from({ length: 300 }, (_, i) => db.set(`users/${String(i).padStart(6, '0')}/name`, `user ${i}`)),
  ]);
}

/** Sets a schema, whatever values are stored. */
export async function setSchema(
  clientUrl: string,
  name: string,
  { token, ...body }: HttpSchemaBody & { readonly token?: string },
): Promise<void> {
  const response = await fetch(new URL(`/v1/schemas/${name}?allowExisting=true`, clientUrl.replace(/^ws/, 'http')), {
    method: 'PUT',
    headers: {
      'content-type': 'application/json',
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    },
    body: JSON.stringify(body),
  });
  if (!response.ok) throw new Error(await response.text());
}
