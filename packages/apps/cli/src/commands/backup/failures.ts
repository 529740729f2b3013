import { isRuleRefusal } from '@skerry/delivery-records';
import type { Terminal } from '../../shared/base/terminal.ts';
import { isTypedError } from '../../shared/base/typed-error.ts';
import { refusalOf } from '../../shared/files/refusal.ts';
import { visible } from '../../shared/output/format.ts';
import type { Spinner } from '../../shared/output/spinner.ts';
import { skipAdvice } from './violations.ts';

/** Names and counts the keys that the cluster refuses, so that a restore can continue with the others (I33). */
export class Failures {
  readonly #terminal: Terminal;
  readonly #spinner: Spinner;
  count = 0;

  constructor(terminal: Terminal, spinner: Spinner) {
    this.#terminal = terminal;
    this.#spinner = spinner;
  }

  /** Runs the write of one key. It throws only the errors that concern the whole restore. */
  async tolerate(key: string, write: () => Promise<void>): Promise<void> {
    try {
      await write();
    } catch (error) {
      const reason = reasonOf(error);
      if (reason === null) throw error;
      this.count++;
      this.#spinner.end();
      this.#terminal.err(`cannot restore ${visible(key)}: ${visible(reason)}\n`);
    }
  }
}

/** Schemas and rules were checked before the first write, but may have changed since, or be unreadable for this token. */
function reasonOf(error: unknown): string | null {
  if (!isTypedError(error) || !error.definite) return null;
  const { code, detail } = error;
  if (code === 'SCHEMA_VIOLATION') return `${code}: ${detail}. To restore it anyway, ${skipAdvice}`;
  if (isRuleRefusal(code) || code === 'FORBIDDEN' || code === 'NOT_FOUND') return `${code}: ${detail}`;
  return refusalOf(error)?.reason ?? null;
}
