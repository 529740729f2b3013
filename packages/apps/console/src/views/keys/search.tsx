import type { Client } from '@skerry/client';
import { countText } from '@skerry/diagnosis';
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { listKeys, searchKeys } from '../../io/keys.ts';
import { whyOf } from '../../parts/asked.ts';
import { Shown } from '../../parts/shown.tsx';
import { numberText } from '../../model/text.ts';

interface SearchProps {
  readonly database: () => Promise<Client>;
  /** The search is repeated when this changes. */
  readonly again: string;
  readonly open: (key: string) => void;
  /** Shown while the search field is empty. */
  readonly children: ComponentChildren;
}

interface Found {
  readonly starts: readonly string[];
  readonly contains: readonly string[];
  readonly seen: number;
  /** `searching`, `done`, `enough` (the result limit was reached), or an error message. */
  readonly state: string;
}

const foundMax = 200;
const startsMax = 50;
/** Debounces typing. */
const restMs = 150;
/** A search is repeated, because keys come and go. It waits longer if it has scanned many keys. */
const repeatMs = { min: 5_000, perScannedKey: 2 } as const;

/** Finds keys by prefix immediately, and by substring through a scan of all keys. */
export function Search({ database, again, open, children }: SearchProps): JSX.Element {
  const [text, setText] = useState('');
  const [found, setFound] = useState<Found | null>(null);
  useEffect(() => setFound(null), [text]);
  useEffect(() => {
    if (text === '') return undefined;
    const search = { isOver: false };
    const repeat = async (): Promise<void> => {
      const seen = document.hidden ? 0 : await run();
      if (!search.isOver) timer = setTimeout(() => void repeat(), repeatMs.min + seen * repeatMs.perScannedKey);
    };
    let timer = setTimeout(() => void repeat(), restMs);
    const run = async (): Promise<number> => {
      let result: Found = { starts: [], contains: [], seen: 0, state: 'searching' };
      const show = (change: Partial<Found>): void => {
        result = { ...result, ...change };
        const next = result;
        // Complete results stay until the repetition is complete too.
        if (!search.isOver) setFound((old) => (old !== null && isComplete(old) && !isComplete(next) ? old : next));
      };
      try {
        const list = listKeys(await database());
        show({ starts: (await list(text, { after: null, limit: startsMax })).keys });
        for await (const part of searchKeys(list, text)) {
          if (search.isOver) break;
          const others = part.found.filter((key) => !result.starts.includes(key));
          show({ contains: [...result.contains, ...others].slice(0, foundMax), seen: part.seen });
          if (result.contains.length === foundMax) break;
        }
        show({ state: result.contains.length === foundMax ? 'enough' : 'done' });
      } catch (error) {
        show({ state: whyOf(error) });
      }
      return result.seen;
    };
    return () => {
      search.isOver = true;
      clearTimeout(timer);
    };
  }, [text, again]);
  return (
    <>
      <label class="search">
        Find keys{' '}
        <input
          type="search"
          value={text}
          autocomplete="off"
          spellcheck={false}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      {text === '' ? children : <Results found={found} open={open} />}
    </>
  );
}

function isComplete({ state }: Found): boolean {
  return state !== 'searching';
}

function Results({ found, open }: { readonly found: Found | null; readonly open: (key: string) => void }): JSX.Element {
  if (found === null) return <p class="hint">Searching…</p>;
  const { starts, contains, seen, state } = found;
  const count = starts.length + contains.length;
  const looked = `${numberText(seen)} keys scanned`;
  const words: Readonly<Record<string, string>> = {
    searching: `${countText(count, 'key')} so far, ${looked}…`,
    done: count === 0 ? `No matching keys, ${looked}.` : `${countText(count, 'key')}, ${looked}.`,
    enough: `Showing the first ${numberText(count)} matches. Type more of the name to narrow the search.`,
  };
  return (
    <>
      <p class="hint" role="status">
        {words[state] ?? `The search failed: ${state}.`}
      </p>
      <ul class="found">
        {[...starts, ...contains].map((key) => (
          <li key={key}>
            <button type="button" class="plain" onClick={() => open(key)}>
              <Shown text={key} />
            </button>
          </li>
        ))}
      </ul>
    </>
  );
}
