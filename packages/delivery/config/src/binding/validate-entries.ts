import { messageOf } from '@skerry/base';
import type { Raw } from '@skerry/recipes/copy';
import { assemble, type Binding, type Format } from '../values/entries.ts';
import { issueOf, type ConfigIssue, type StandardSchema } from '../values/schema.ts';

export interface Terms<T> {
  readonly binding: Binding;
  readonly format: Format;
  readonly schema: StandardSchema<T>;
}

export type Verdict<T> = { readonly value: T } | { readonly issues: readonly ConfigIssue[] };

/**
 * Validates `entries` against the schema. An imported file usually ends in a newline and may begin with a byte-order
 * mark, so `on⏎` would fail a schema that allows only `on` and `off`. A rejected text is therefore validated again
 * without its surrounding whitespace. An accepted text keeps its whitespace.
 */
export async function judge<T>(terms: Terms<T>, entries: ReadonlyMap<string, Raw>): Promise<Verdict<T>> {
  const bare = new Set<string>();
  const wrapped = new Set<string>();
  let first: readonly ConfigIssue[] | null = null;
  for (;;) {
    const { input, issues } = assemble(terms, entries, (key, text) => {
      // `trim()` also removes a byte-order mark, which JavaScript counts as whitespace.
      const within = text.trim();
      if (within !== text) wrapped.add(key);
      return bare.has(key) ? within : text;
    });
    if (issues.length > 0) return { issues };
    const verdict = await ask(terms.schema, input);
    if ('value' in verdict) return verdict;
    first ??= verdict.issues;
    const refused = [...wrapped].filter((key) => !bare.has(key) && verdict.issues.some((issue) => isOf(issue, key)));
    if (refused.length === 0) return { issues: first };
    for (const key of refused) bare.add(key);
  }

  function isOf({ path }: ConfigIssue, key: string): boolean {
    return path.length === 0 || 'key' in terms.binding || path[0] === key;
  }
}

async function ask<T>(schema: StandardSchema<T>, input: unknown): Promise<Verdict<T>> {
  try {
    const result = await schema['~standard'].validate(input);
    if (result.issues === undefined) return { value: result.value };
    return { issues: result.issues.map((issue) => issueOf(issue, input)) };
  } catch (error) {
    // Some schemas throw instead of returning issues. The value is invalid in both cases.
    return { issues: [{ path: [], message: messageOf(error) }] };
  }
}
