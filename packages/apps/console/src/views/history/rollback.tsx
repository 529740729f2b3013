import type { Client } from '@skerry/client';
import type { JSX } from 'preact';
import { withBypass } from '../../io/bypass.ts';
import type { Databases } from '../../io/databases.ts';
import { outcomeTexts, patience } from '../../io/write.ts';
import { type Plan, PreviewedWrite, type Result } from './previewed.tsx';

interface RollbackProps {
  readonly name: string;
  readonly isSecret: boolean;
  readonly revision: number;
  readonly label: string;
  /** The message to record in the history. */
  readonly message: string;
  readonly region: string;
  readonly databases: Databases;
  readonly onWritten: () => void;
}

const texts = {
  ...outcomeTexts,
  applied: 'The key was rolled back. The change will replicate to the other regions.',
  refused: 'The key was not rolled back because it changed in the meantime.',
  expired: 'The key cannot be rolled back to this value, because its deadline has passed.',
  planned: '',
};

/** Shows what a rollback would change, and then writes it only if the key still has the version that the user saw. */
export function Rollback(props: RollbackProps): JSX.Element {
  const { name, isSecret, revision, label, message, region, databases, onWritten } = props;
  const database = (): Promise<Client> => databases.ofRegion(region);
  const options = { ...patience, as: 'bytes', revision } as const;
  const write = async (ifVersion: string | null): Promise<Result> => {
    const db = await database();
    const { outcome, expired } = await withBypass((bypass) =>
      db.rollback(name, { ...options, ...bypass, ifVersion, message }),
    );
    onWritten();
    return { text: texts[expired === undefined ? outcome : 'expired'] };
  };
  const preview = async (db: Client): Promise<Plan | Result> => {
    const { changes, timeout, expired } = await db.rollback(name, { ...options, dryRun: true });
    const [change] = changes;
    if (timeout) return { text: outcomeTexts.notApplied };
    if (expired !== undefined) return { text: texts.expired };
    if (change === undefined) return { text: 'The key already has this value.' };
    return { ...change, write: () => write(change.version) };
  };
  const labels = { open: label, diff: 'Effect of the rollback', confirm: 'Roll back' };
  return <PreviewedWrite {...{ name, isSecret, database, labels, preview }} />;
}
