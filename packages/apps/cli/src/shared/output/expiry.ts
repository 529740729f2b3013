import type { Column } from './format.ts';

export interface Expiring {
  readonly expiresAtMs?: number | undefined;
  readonly expired?: boolean | undefined;
}

/** Describes a value's deadline after `separator`. The text is empty if there is no deadline to come. */
export function expiryText({ expiresAtMs, expired }: Expiring, separator = ''): string {
  return expiresAtMs === undefined || expired === true
    ? ''
    : `${separator}expires ${new Date(expiresAtMs).toISOString()}`;
}

/** Stands for the value of a change that removed its key. */
export function removalText({ expired }: Expiring): string {
  return expired === true ? '(expired)' : '(deleted)';
}

/** This column comes last and has no heading, so that it is invisible in a table of keys without deadlines. */
export const expiryColumn: Column<Expiring> = { heading: '', cell: (row) => expiryText(row) };

export function expiryJson({ expiresAtMs, expired }: Expiring): Expiring {
  return { ...(expiresAtMs !== undefined && { expiresAtMs }), ...(expired === true && { expired }) };
}
