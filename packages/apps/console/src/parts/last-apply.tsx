import type { Attribution, Commit } from '@skerry/delivery';
import type { JSX } from 'preact';
import { shortHash, timeText } from '../model/text.ts';
import { Preview, Shown } from './shown.tsx';

/** The end of a sentence about an apply: its time, author and message. */
export function AppliedBy({ author, message, timeMs }: Attribution): JSX.Element {
  return (
    <>
      at {timeText(timeMs)}
      {author && <Shown text={` by ${author}`} />}
      {message && (
        <>
          {' '}
          with the message{' '}
          <q>
            <Shown text={message} />
          </q>
        </>
      )}
    </>
  );
}

export function CommitHash({ hash }: Pick<Commit, 'hash'>): JSX.Element {
  return <code title={hash}>{shortHash(hash)}</code>;
}

export const modifiedText = 'The applied files may differ from that commit.';

/** Describes the commit that a prefix is on. That commit can be later than the prefix's last change. */
export function OnCommit({ hash, subject, modified }: Commit): JSX.Element {
  return (
    <>
      It is on commit <CommitHash hash={hash} />,{' '}
      <q>
        <Preview text={subject} lengthMax={200} />
      </q>
      .{modified && ` ${modifiedText}`}
    </>
  );
}
