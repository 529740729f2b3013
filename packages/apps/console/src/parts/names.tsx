import type { JSX } from 'preact';
import { numberText } from '../model/text.ts';
import { Preview } from './shown.tsx';

const namesShownMax = 10;

/** A labelled line with the first names of a list, or nothing if the list is empty. */
export function Names({
  label,
  names,
}: {
  readonly label: string;
  readonly names: readonly string[];
}): JSX.Element | null {
  if (names.length === 0) return null;
  return (
    <p>
      {label}:{' '}
      {names
        .slice(0, namesShownMax)
        .flatMap((name, index) => [index > 0 && ', ', <Preview key={index} text={name} lengthMax={300} />])}
      {names.length > namesShownMax && ` and ${numberText(names.length - namesShownMax)} more`}
    </p>
  );
}
