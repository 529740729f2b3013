/** A direct child of a prefix: a key, or a group of keys that continue after the next `/`. */
export type Child =
  | { readonly kind: 'key'; readonly path: string }
  | { readonly kind: 'folder'; readonly path: string };

export interface Children {
  readonly children: readonly Child[];
  /** The `after` value for the next page, or null if there are no more children. */
  readonly next: string | null;
}

/** Lists the keys with a prefix that follow `after`, in byte order. `next` is null on the last page. */
export type ListKeys = (
  prefix: string,
  options: { readonly after: string | null; readonly limit: number },
) => Promise<{ readonly keys: readonly string[]; readonly next: string | null }>;

const pageKeys = 64;
const keyBytesMax = 1_024;

/**
 * Lists at least `count` direct children of `prefix`, if that many exist. A directory costs at most one page, however
 * many keys it contains, because the next page starts after it.
 */
export async function childrenOf(
  list: ListKeys,
  prefix: string,
  { after = null, count }: { readonly after?: string | null; readonly count: number },
): Promise<Children> {
  const children: Child[] = [];
  let next = after;
  for (;;) {
    const page = await list(prefix, { after: next, limit: pageKeys });
    for (const key of page.keys) {
      const slash = key.indexOf('/', prefix.length);
      const child: Child = slash < 0 ? { kind: 'key', path: key } : { kind: 'folder', path: key.slice(0, slash + 1) };
      if (child.kind === 'folder' && children.at(-1)?.path === child.path) continue;
      children.push(child);
    }
    if (page.next === null) return { children, next: null };
    const last = children.at(-1);
    next = last?.kind === 'folder' ? behind(last.path) : page.next;
    if (children.length >= count) return { children, next };
  }
}

/** Returns a string that sorts after all keys in a directory and before the keys that follow it. */
export function behind(folder: string): string {
  const room = keyBytesMax - new TextEncoder().encode(folder).length;
  return folder + '\u{10FFFF}'.repeat(Math.max(0, Math.min(8, Math.floor(room / 4))));
}
