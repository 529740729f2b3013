import type { Client, Conflict, Entry } from '@skerry/client';
import type { JSX } from 'preact';
import { withBypass } from '../../io/bypass.ts';
import { readKey } from '../../io/keys.ts';
import { restore, restoredView } from '../../io/restore.ts';
import { outcomeTexts } from '../../io/write.ts';
import { bytesOf, viewOf } from '../../model/views.ts';
import { type Plan, PreviewedWrite, type Result } from '../history/previewed.tsx';

interface RestoreProps {
  readonly record: Conflict<Uint8Array>;
  readonly isSecret: boolean;
  readonly database: () => Promise<Client>;
}

const labels = { open: 'Restore discarded write…', diff: 'Effect of the restore', confirm: 'Restore' };
const texts: Readonly<Record<string, string>> = {
  ...outcomeTexts,
  applied: 'The write was restored and will replicate to the other regions.',
  expired: 'The write was not restored because its deadline has passed.',
  gone: 'The write was not restored because its key has expired or was deleted.',
  refused: 'The write was not restored because the key changed in the meantime.',
};

/** Shows what repeating a discarded write would change, and then repeats it. */
export function Restore({ record, isSecret, database }: RestoreProps): JSX.Element {
  const { key, loser, loserExpiresAtMs } = record;
  const write = async (seen: Entry<Uint8Array> | null): Promise<Result> => {
    const db = await database();
    const outcome = await withBypass((bypass) => restore(db, record, { ...bypass, seen }));
    return { text: texts[outcome] ?? outcome, isFinal: outcome === 'applied' };
  };
  const preview = async (db: Client): Promise<Plan | Result> => {
    const seen = await readKey(db, key, true);
    if (seen === null && loser === null) return { text: 'The key is already deleted.' };
    return {
      from: bytesOf(viewOf(seen)),
      to: bytesOf(restoredView(viewOf(seen), loser)),
      ...(loser?.type === 'register' && { fromExpiresAtMs: seen?.expiresAtMs, toExpiresAtMs: loserExpiresAtMs }),
      write: () => write(seen),
    };
  };
  return <PreviewedWrite name={key} {...{ isSecret, database, labels, preview }} />;
}
