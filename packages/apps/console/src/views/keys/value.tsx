import type { View } from '@skerry/client';
import { encryptionOfValues } from '@skerry/delivery';
import type { JSX } from 'preact';
import { viewOf } from '../../model/views.ts';
import { EncryptedFile } from '../../parts/encrypted.tsx';
import { Secret } from '../../parts/secret.tsx';
import { DocumentValue } from './document.tsx';
import { encryptedAdvice } from './editor/check.ts';
import { MapEditor } from './map.tsx';
import type { OpenKey } from './open-key.ts';
import { BoundedCounterEditor, CounterEditor, FlagEditor, MultiEditor, SetEditor } from './merging.tsx';
import { RegisterEditor } from './register.tsx';

/** Shows a key's value with the editor for its type. */
export function Value(open: OpenKey): JSX.Element {
  const view = viewOf(open.entry);
  if (view === null || view.type === 'register')
    return encryptionOfValues(open.name, [view?.value]) === null ? (
      <RegisterEditor {...open} />
    ) : (
      <EncryptedValue {...open} />
    );
  return (
    <Secret name={open.name} isSecret={open.isSecret}>
      {mergingValue(open, view)}
    </Secret>
  );
}

/**
 * Describes an encrypted value. There is no editor, because any edit would damage the file or store a secret
 * unencrypted.
 */
function EncryptedValue({ name, entry }: OpenKey): JSX.Element {
  return (
    <>
      {entry?.value != null && <EncryptedFile name={name} value={entry.value} />}
      <p class="hint">{encryptedAdvice}</p>
    </>
  );
}

function mergingValue(open: OpenKey, view: Exclude<View<Uint8Array>, { type: 'register' }>): JSX.Element {
  switch (view.type) {
    case 'map':
      return <MapEditor {...open} fields={view.map} />;
    case 'counter':
      return <CounterEditor {...open} total={view.total} />;
    case 'boundedCounter':
      return <BoundedCounterEditor {...open} total={view.total} shares={view.regions} />;
    case 'set':
      return <SetEditor {...open} elements={view.elements} />;
    case 'flag':
      return <FlagEditor {...open} enabled={view.enabled} />;
    case 'multiRegister':
      return <MultiEditor {...open} values={view.values} context={view.context} />;
    case 'document':
      return <DocumentValue {...open} read={view.read} />;
  }
}
