import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { diffOf } from '../../model/diff.ts';
import { useEncryptedDiff } from '../../parts/encrypted.tsx';
import { Shown } from '../../parts/shown.tsx';

interface DiffProps {
  /** The key. */
  readonly name: string;
  readonly label: string;
  readonly from: Uint8Array | null;
  readonly to: Uint8Array | null;
  /** False if `skerry kv diff` cannot show these values. */
  readonly isInHistory?: boolean;
}

const elements = { same: 'span', note: 'span', removed: 'del', added: 'ins' } as const;

export function Diff({ name, label, from, to, isInHistory = true }: DiffProps): JSX.Element {
  const encrypted = useEncryptedDiff(name, from, to);
  const lines = useMemo(() => encrypted ?? diffOf(from, to, { isInHistory }), [encrypted, from, to]);
  return (
    <pre class="content diff" tabIndex={0} aria-label={label}>
      {lines.map(({ kind, text }, i) => {
        const Line = elements[kind];
        return (
          <Line key={i} class={kind}>
            <Shown text={text} />
          </Line>
        );
      })}
    </pre>
  );
}
