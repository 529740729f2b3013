import { hiddenSecret } from '@skerry/base';
import type { Command } from 'commander';
import { cliTypes } from '../types/registry.ts';

/** Command names from other key-value stores, and their Skerry equivalents. */
const synonyms: Readonly<Record<string, string>> = {
  put: 'set',
  write: 'set',
  read: 'get',
  cat: 'get',
  delete: 'del',
  remove: 'del',
  list: 'ls',
  keys: 'ls',
  cas: 'swap',
  incr: 'counter add',
  version: '--version',
};

/**
 * Suggests a corrected command line for one that commander rejected with `error`. Returns '' if there is no suggestion.
 * The secrets in `args` are already hidden.
 */
export function suggestionLine(command: Command, args: readonly string[], error: string): string {
  const line = suggestCommand(command, args, error);
  return line === null ? '' : `Try: skerry ${line}\n`;
}

function suggestCommand(command: Command, args: readonly string[], error: string): string | null {
  const [, unknown = ''] = /unknown command '(.*)'/s.exec(error) ?? [];
  const isOfKeys = command.parent === null || command.name() === 'kv';
  if (isOfKeys && Object.hasOwn(synonyms, unknown)) {
    const at = args.indexOf(unknown);
    return [...args.slice(0, at).map(quoted), synonyms[unknown], ...args.slice(at + 1).map(quoted)].join(' ');
  }
  if (error.includes("unknown option '--json'"))
    return args.map((word) => (word === '--json' ? '-o json' : quoted(word))).join(' ');
  if (error.includes("unknown option '--global'") && command.options.some(({ long }) => long === '--wait-regions'))
    return args.map((word) => (word === '--global' ? '--wait-regions global' : quoted(word))).join(' ');
  if (/unknown option '--ttl['=]/.test(error) && command.options.some(({ long }) => long === '--expires-in'))
    return args.map((word) => quoted(word.replace(/^--ttl(?==|$)/, '--expires-in'))).join(' ');
  const last = command.registeredArguments.length - 1;
  const isText = ['value', 'element'].includes(command.registeredArguments[last]?.name() ?? '');
  if (!isText || !error.includes('too many arguments')) return null;
  const operands = command.args.map((word) => (args.includes(word) ? word : hiddenSecret));
  const words = [...operands.slice(0, last), operands.slice(last).join(' ')];
  return [...pathOf(command), ...words.map(quoted)].join(' ');
}

/** After a `WRONG_TYPE` error, suggests the command that reads the key, or that shows its type if the error does not name it. */
export function wrongTypeHint(command: Command, type: string | undefined): string {
  const [key] = command.args;
  if (key === undefined) return '';
  const group = cliTypes.find((one) => one.type === type)?.command;
  const reader = group === undefined ? 'get' : `${group} ${group === 'set' ? 'values' : 'get'}`;
  return type === undefined
    ? `To see its type, run: skerry ls ${quoted(key)}\n`
    : `To read it, run: skerry ${reader} ${quoted(key)}\n`;
}

/** Words after `skerry set` that look like a subcommand for sets, and the real subcommand. */
const setSynonyms: Readonly<Record<string, string>> = {
  get: 'values',
  ls: 'values',
  list: 'values',
  members: 'values',
  del: 'remove',
  delete: 'remove',
  contains: 'has',
};

/** The refusal of `skerry set WORD …` if it would write a key named WORD although a set was probably meant; otherwise null. */
export function setMistake([first, key = '', ...rest]: readonly string[]): string | null {
  if (first !== 'set' || rest.length === 0 || !Object.hasOwn(setSynonyms, key)) return null;
  return (
    `this would write the key "${key}", so nothing was sent. For a set, use: skerry set ${setSynonyms[key]} ${rest.map(quoted).join(' ')}. ` +
    'To write that key, use skerry kv set'
  );
}

/** A hint if the key of a delete looks like a directory; otherwise empty. */
export function prefixHint(key: string): string {
  return key.endsWith('/') ? `To delete all keys with this prefix, run: skerry kv del ${quoted(key)} --prefix` : '';
}

function pathOf(command: Command): string[] {
  return command.parent === null ? [] : [...pathOf(command.parent), command.name()];
}

/** Quotes a word for the shell, if necessary. */
function quoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
