import type { Client, Entry } from '@skerry/client';
import type { JSX } from 'preact';
import { readKey } from '../../io/keys.ts';
import { writeDeadline } from '../../io/write.ts';
import { deadlineFrom } from '../../model/text.ts';
import { ChangeButton, ChangedError, ChangeForm } from './change.tsx';
import type { OpenKey } from './open-key.ts';

/** Sets, changes and removes the deadline of an existing key. */
export function ExpiryEditor(open: OpenKey): JSX.Element {
  const { name, entry } = open;
  const expire = async (db: Client, atMs: number | null, seen: string): Promise<void> => {
    const current = await readKey(db, name, true);
    if (current !== null && stateOf(current) === seen && (await writeDeadline(db, current, atMs))) return;
    const latest = stateOf(await readKey(db, name, true));
    throw new ChangedError('The deadline was not written, because the key changed in the meantime.', latest);
  };
  return (
    <div class="expiry">
      <ChangeForm
        open={open}
        form="deadline"
        initial={{ time: '' }}
        seen={stateOf(entry)}
        write={(db, { time }, seen) => expire(db, deadlineFrom(time), seen)}
        verb="Set deadline"
      >
        {(bind) => (
          <label>
            New deadline <input {...bind('time')} type="datetime-local" required />
          </label>
        )}
      </ChangeForm>
      {entry?.expiresAtMs !== undefined && (
        <ChangeButton open={open} write={(db) => expire(db, null, stateOf(entry))}>
          Remove deadline
        </ChangeButton>
      )}
    </div>
  );
}

/** A deadline is meant for the plain value that the user saw. The updates of other types, such as a counter's, leave it valid. */
function stateOf(entry: Entry<Uint8Array> | null): string {
  return JSON.stringify([entry?.view?.type ?? entry?.version, entry?.expiresAtMs]);
}
