import type { Client, Validation } from '@skerry/client';
import { encryptionOfValues } from '@skerry/delivery';
import { validate } from '../../../io/validation.ts';
import { isJson, jsonExpectation, type SyntaxProblem } from '../../../model/json-syntax.ts';
import { useAsked, whyOf } from '../../../parts/asked.ts';
import { useDebounced } from '../../../parts/debounced.ts';
import { type Draft, valueOf } from './draft.ts';

/** The result of checking one value of one key. */
export interface Check extends Validation {
  readonly key: string;
  readonly value: string;
  /** Why the node did not validate the value; null if it did. */
  readonly failure: string | null;
  /** Set if the value violates no schema, but is not valid JSON although JSON is expected. */
  readonly notJson: (SyntaxProblem & { readonly replacesJson: boolean }) | null;
  /** Parts of a valid value that applications may reject or parse differently. */
  readonly warnings: readonly SyntaxProblem[];
}

export const encryptedAdvice =
  'Encrypted files cannot be written here. Encrypt the file with age or sops, and run skerry apply, or: skerry kv set KEY - < FILE';

/** The check is repeated at this interval, because schemas can change during an edit. */
const everyMs = 5_000;

/** The latest check, which lags behind the draft during typing. Null until there is one. */
export function useCheck(database: () => Promise<Client>, draft: Draft): Check | null {
  const again = useDebounced(JSON.stringify([draft.key, draft.text, draft.base?.version]));
  const asked = useAsked(async () => (draft.key === '' ? null : check(database, draft)), [], { again, everyMs });
  return asked.state === 'here' ? asked.value : null;
}

async function check(database: () => Promise<Client>, draft: Draft): Promise<Check> {
  const { key } = draft;
  const value = valueOf(draft);
  const unchecked = { key, value, schemas: [], secret: true, violations: [], failure: null, warnings: [] };
  // The draft is probably a secret that is not encrypted, so it is not even sent for validation.
  if (encryptionOfValues(key, [draft.base?.value]) !== null) {
    const refusal = { schema: '', path: '', line: null, rule: 'encryption', message: encryptedAdvice };
    return { ...unchecked, violations: [refusal], notJson: null };
  }
  const result = await database()
    .then((db) => validate(db, [{ key, value }]))
    .then(
      ([validation]) => ({ ...unchecked, ...validation }),
      (error: unknown) => ({ ...unchecked, failure: whyOf(error) }),
    );
  const notJson = result.violations.length > 0 ? null : notJsonOf(draft);
  return withAdvice({ ...result, notJson });
}

/**
 * Adds the place and the reason of a JSON error, or the warnings. Neither prevents saving, so the check is returned unchanged
 * if the parsers cannot be loaded.
 */
async function withAdvice(found: Check): Promise<Check> {
  const { key, value, secret, schemas, violations, notJson } = found;
  const hasSchema = schemas.length > 0;
  const isParsed = hasSchema || notJson !== null || /\.(?:json|ya?ml|toml|env)$/i.test(key);
  if (!isParsed || violations.some(({ rule }) => ['syntax', 'limit', 'encryption'].includes(rule))) return found;
  const parsers = await import('../../../model/value-warnings.ts').catch(() => null);
  if (parsers === null) return found;
  if (notJson !== null) return { ...found, notJson: { ...notJson, ...parsers.jsonMistake(value, secret) } };
  return {
    ...found,
    warnings: parsers.valueWarnings({ key, value: new TextEncoder().encode(value), secret, hasSchema }),
  };
}

function notJsonOf({ key, base, text }: Draft): Check['notJson'] {
  const expectation = jsonExpectation(key, base?.value == null ? null : new TextDecoder().decode(base.value));
  if (expectation === null || isJson(text)) return null;
  return { line: null, message: 'The value is not valid JSON', replacesJson: expectation === 'replaces' };
}
