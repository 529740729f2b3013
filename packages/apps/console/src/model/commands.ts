import { shellWord as quoted } from '@skerry/delivery';
import { piecesOf } from './visible.ts';

/** Quotes text as one word of a shell command. Characters that a page cannot show become escapes, so that the copied command is exact. */
export function shellWord(text: string): string {
  const isInvisible = (character: string): boolean =>
    /[^\S ]/.test(character) || piecesOf(character).some((piece) => 'mark' in piece);
  const characters = Array.from(text);
  if (!characters.some(isInvisible)) return quoted(text);
  const escaped = characters.map((character) => {
    if (!isInvisible(character)) return character.replace(/['\\]/, '\\$&');
    return Array.from(new TextEncoder().encode(character), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
  });
  return `$'${escaped.join('')}'`;
}

interface Words {
  readonly id?: string;
  /** Flags that are already quoted for the shell. */
  readonly flags?: string;
}

/** A complete `skerry rollout` command. */
export function rolloutCommand(
  verb: 'status' | 'resume' | 'promote' | 'abort' | 'undo',
  prefix: string,
  { id, flags }: Words = {},
): string {
  const operands = [shellWord(prefix), ...(id === undefined ? [] : [shellWord(id)])];
  // Quotes do not keep a prefix that starts with a dash from being read as a flag.
  const words = prefix.startsWith('-') ? [flags, '--', ...operands] : [...operands, flags];
  return ['skerry rollout', verb, ...words].filter((word) => word !== undefined).join(' ');
}

/**
 * Replaces the advice at the end of an error message with a complete command. The original advice is written for a CLI
 * user, who has just typed the prefix.
 */
export function withCommand(
  refusal: string,
  prefix: string,
): { readonly text: string; readonly command: string | null } {
  const advice: readonly (readonly [RegExp, string, (found: string) => string])[] = [
    [/pass (--force|--untested warn)$/, 'run', (flags) => rolloutCommand('promote', prefix, { flags })],
    [/skerry rollout promote does that$/, 'to bake and promote, run', () => rolloutCommand('promote', prefix)],
    [/see skerry rollout status$/, 'see', () => rolloutCommand('status', prefix)],
    [
      /(?<=^(.*) has changed since the promotion.*)see skerry kv history$/s,
      'see',
      (key) => `skerry kv history ${key.startsWith('-') ? '-- ' : ''}${shellWord(key)}`,
    ],
  ];
  for (const [pattern, verb, commandOf] of advice) {
    const match = pattern.exec(refusal);
    if (match !== null) return { text: refusal.slice(0, match.index) + verb, command: commandOf(match[1] ?? '') };
  }
  return { text: refusal, command: null };
}
