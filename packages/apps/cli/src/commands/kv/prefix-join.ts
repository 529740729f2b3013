import { CliError } from '@skerry/processes';
import { visible } from '../../shared/output/format.ts';

/** Separators other than a slash are deliberate, as in `app:`, `app.` or `app-`. */
const separatorAtEnd = /[^\p{Letter}\p{Number}\p{Mark}]$/u;

export interface PrefixOptions {
  readonly prefix: string;
  /** Accepts a name that follows the prefix without a separator. */
  readonly exactPrefix?: boolean | undefined;
}

export const exactPrefixHelp = 'accept a --prefix that no separator divides from the names, as in "app" and "mode"';

/** Throws unless a separator lies between the prefix and `name`, because a forgotten slash would copy the wrong keys. */
export function requireSeparator({ prefix, exactPrefix }: PrefixOptions, name: string): void {
  if (exactPrefix === true || prefix === '' || separatorAtEnd.test(prefix) || /^([/:]|$)/.test(name)) return;
  const [given, rest] = [visible(prefix), visible(name)];
  throw new CliError(
    `the prefix does not end with a slash, so ${rest} would correspond to the key ${given}${rest}. For ${given}/${rest}, ` +
      `use --prefix ${given}/. Otherwise, add --exact-prefix`,
  );
}
