import type { View } from '@skerry/client';
import { encryptionNames, encryptionOfValues } from '@skerry/delivery';
import { encryptionOf, safeguardLabel, safeguardValueText } from '@skerry/delivery-records';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { Store, useStore } from '../io/store.ts';
import type { DiffLine } from '../model/diff.ts';
import type * as encrypted from '../model/encrypted.ts';
import { bytesText, numberText } from '../model/text.ts';
import { isEncryptedFile, lineOf } from '../model/views.ts';
import { type Asked, whyOf } from './asked.ts';
import { Shown } from './shown.tsx';

/*
 * The lazily loaded module that describes encrypted files. The page shows its description instead of an encrypted
 * value.
 */

const describer = new Store<Asked<typeof encrypted>>({ state: 'waiting' });

/** Only the first encrypted key that the page shows loads the module. */
function useDescriber(name: string): Asked<typeof encrypted> {
  const asked = useStore(describer);
  useEffect(() => {
    if (encryptionOf(name) === null || asked.state === 'here') return;
    import('../model/encrypted.ts').then(
      (value) => describer.set({ state: 'here', value }),
      (error: unknown) => describer.set({ state: 'failed', why: whyOf(error) }),
    );
  }, [name]);
  return asked;
}

function pendingText(asked: Asked<unknown>): string {
  return asked.state === 'failed' ? 'The file cannot be described. Reload the page' : 'Reading the file…';
}

/** Returns a function that formats a value of this key as one line. */
export function useLineOf(name: string): (view: View<Uint8Array> | null) => string {
  const asked = useDescriber(name);
  return (view) => {
    if (view?.type === 'register' && safeguardLabel(name) !== null) return safeguardValueText(name, view.value);
    if (!isEncryptedFile(name, view)) return lineOf(view);
    return asked.state === 'here' ? `(${asked.value.encryptedValueText(name, view.value)})` : pendingText(asked);
  };
}

/** The lines that replace the diff of an encrypted key, or null for an ordinary key. */
export function useEncryptedDiff(name: string, from: Uint8Array | null, to: Uint8Array | null): DiffLine[] | null {
  const asked = useDescriber(name);
  return useMemo(() => {
    if (encryptionOfValues(name, [from, to]) === null) return null;
    if (asked.state !== 'here') return [{ kind: 'note', text: pendingText(asked) }];
    const change = asked.value.describeEncrypted({ key: name, from, to });
    return change && asked.value.encryptedLines(change);
  }, [asked, name, from, to]);
}

/** The format and size of an encrypted file, and for SOPS its recipients and fields. */
export function EncryptedFile({ name, value }: { readonly name: string; readonly value: Uint8Array }): JSX.Element {
  const asked = useDescriber(name);
  const file = asked.state === 'here' ? asked.value.describeEncrypted({ key: name, from: null, to: value }) : null;
  if (file === null) return <p class="hint">{pendingText(asked)}</p>;
  const { format, to, recipients, fields } = file;
  if (to?.encrypted === false)
    return (
      <p class="between violated">
        <strong>The value {to.problem}.</strong> It is not shown. If it holds a secret, change the secret, replace the
        value, and then run: <code>skerry kv purge KEY</code>
      </p>
    );
  return (
    <dl class="facts encrypted">
      <dt>Content</dt>
      <dd>
        Encrypted with {encryptionNames[format]}, {bytesText(value.length)}
      </dd>
      {recipients && <NameList label="Recipients" names={recipients.added} count={recipients.addedCount} />}
      {fields && <NameList label="Fields" names={fields.added} count={fields.addedCount} />}
    </dl>
  );
}

interface NameListProps {
  readonly label: string;
  readonly names: readonly string[];
  /** The total number of names, including those that `names` omits. */
  readonly count: number;
}

function NameList({ label, names, count }: NameListProps): JSX.Element {
  return (
    <>
      <dt>{label}</dt>
      <dd>
        <ul aria-label={label}>
          {names.map((name, at) => (
            <li key={at}>
              <code>
                <Shown text={name} />
              </code>
            </li>
          ))}
          {count > names.length && <li>and {numberText(count - names.length)} more</li>}
          {count === 0 && <li>none</li>}
        </ul>
      </dd>
    </>
  );
}
