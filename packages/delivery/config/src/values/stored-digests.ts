import { checkOptions } from '@skerry/base';
import { SkerryError, type CallOptions, type Client, type Page } from '@skerry/client';
import type { InstanceReport } from '@skerry/delivery-records';
import { rawOfView, type Raw } from '@skerry/recipes/copy';
import { entriesOf, versionOf } from './version.ts';

type Reads = InstanceReport['reads'];
type Held = ReadonlyMap<string, { readonly raw: Raw }>;
type Reader = Pick<Client, 'get' | 'list'>;
type Call = Pick<CallOptions, 'blocking' | 'timeoutMs' | 'signal'>;

/** Each instance of a large fleet may have a layer of its own, and each layer costs two calls. */
const layersMax = 200;

/**
 * Returns a function that computes the digest that an instance with these layers reports once it runs the stored values. It reads
 * each layer once. The result is null if the token may not read a layer, if a read fails, and beyond 200 different layers.
 */
export function storedDigests(client: Reader, call: Call = {}): (reads: Reads) => Promise<string | null> {
  checkOptions('storedDigests()', call, ['blocking', 'timeoutMs', 'signal']);
  const layers = new Map<string, Promise<Held | null>>();
  const heldOf = async ({ key, prefix }: Reads[number]): Promise<Held | null> => {
    const id = JSON.stringify([key, prefix]);
    if (!layers.has(id) && layers.size < layersMax)
      layers.set(id, readLayer(client, { key, prefix }, call).catch(orNull));
    return layers.get(id) ?? null;
  };
  return async (reads) => {
    const all = await Promise.all(reads.map(async (layer) => [layer.key, { held: await heldOf(layer) }] as const));
    if (!all.every((layer): layer is readonly [string, { readonly held: Held }] => layer[1].held !== null)) return null;
    return versionOf(entriesOf(all, reads[0]?.decrypts)).digest;
  };
}

async function readLayer(client: Reader, { key, prefix }: Reads[number], call: Call): Promise<Held | null> {
  if (!(await mayRead(client, key, call))) return null;
  const held = new Map<string, { readonly raw: Raw }>();
  for (let after: string | null = ''; after !== null;) {
    const page: Page<Uint8Array> = await client.list(key, {
      ...call,
      after,
      as: 'bytes',
      ...(!prefix && { limit: 1 }),
    });
    if (page.timeout) return null;
    for (const { key: found, value, view } of page.entries) {
      if (!prefix && found !== key) continue;
      if (value !== undefined) held.set(found, { raw: { kind: 'register', bytes: value } });
      else if (view !== undefined) held.set(found, { raw: await rawOfView(view) });
    }
    after = prefix ? page.next : null;
  }
  return held;
}

/** A listing omits forbidden keys, whereas a get fails unless one rule covers the whole prefix. */
async function mayRead(client: Reader, key: string, call: Call): Promise<boolean> {
  try {
    return !(await client.get(key, { ...call, as: 'bytes' })).timeout;
  } catch (error) {
    if (error instanceof SkerryError && error.code === 'WRONG_TYPE') return true;
    throw error;
  }
}

/** A failed read is no error, because the status of the instances matters most during an incident. */
function orNull(error: unknown): null {
  if (error instanceof SkerryError && error.code !== 'ABORTED' && error.code !== 'CLOSED') return null;
  throw error;
}
