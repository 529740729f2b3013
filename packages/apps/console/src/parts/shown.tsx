import type { JSX } from 'preact';
import { piecesOf } from '../model/visible.ts';

/**
 * Shows untrusted text with its writing direction isolated, and with invisible characters replaced by their code
 * points.
 */
export function Shown({ text }: { readonly text: string }): JSX.Element {
  return (
    <bdi>
      {piecesOf(text).map((piece, i) =>
        'text' in piece ? (
          piece.text
        ) : (
          <span key={i} class="mark" title={piece.means}>
            {piece.mark}
          </span>
        ),
      )}
    </bdi>
  );
}

/** Like {@link Shown}, but on one line and truncated to `lengthMax` characters. */
export function Preview({ text, lengthMax = 60 }: { readonly text: string; readonly lengthMax?: number }): JSX.Element {
  const line = text.slice(0, lengthMax * 2).replaceAll(/\s+/g, ' ');
  const isCut = line.length > lengthMax || text.length > lengthMax * 2;
  return (
    <span class="preview">
      <Shown text={line.slice(0, lengthMax)} />
      {isCut && '…'}
    </span>
  );
}
