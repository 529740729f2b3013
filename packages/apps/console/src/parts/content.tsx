import { encryptionOfValues } from '@skerry/delivery';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Content, contentOf, hexLines } from '../model/value.ts';
import { EncryptedFile } from './encrypted.tsx';
import { Shown } from './shown.tsx';
import { bytesText } from '../model/text.ts';

/** Longer text is truncated at first, because browsers render very long lines slowly. */
const shownMax = 16_384;
const hexBytesMax = 2_048;

/** The value of a register. An encrypted file is described instead. */
export function RegisterContent({ name, value }: { readonly name: string; readonly value: Uint8Array }): JSX.Element {
  return encryptionOfValues(name, [value]) === null ? (
    <ContentOf content={contentOf(value)} />
  ) : (
    <EncryptedFile name={name} value={value} />
  );
}

/** Shows a value as text, as indented JSON or as a hex dump. */
export function ContentOf({ content }: { readonly content: Content }): JSX.Element {
  const [isWhole, setWhole] = useState(false);
  if (content.kind === 'binary') {
    return (
      <>
        <p class="hint">
          Binary, {bytesText(content.bytes)}. {content.bytes > hexBytesMax && `The first ${bytesText(hexBytesMax)}:`}
        </p>
        <pre class="content" tabIndex={0} aria-label="Value in hexadecimal">
          {hexLines(content.data, hexBytesMax)}
        </pre>
      </>
    );
  }
  const text = content.kind === 'json' ? content.pretty : content.text;
  const isCut = !isWhole && text.length > shownMax;
  return (
    <>
      <p class="hint">
        {content.kind === 'json' ? 'JSON' : 'Text'}, {bytesText(content.bytes)}
      </p>
      <pre class="content" tabIndex={0} aria-label="Value">
        {text === '' ? <em>empty</em> : <Shown text={isCut ? text.slice(0, shownMax) : text} />}
        {isCut && '…'}
      </pre>
      {isCut && (
        <p>
          <button type="button" onClick={() => setWhole(true)}>
            Show all
          </button>
        </p>
      )}
    </>
  );
}
