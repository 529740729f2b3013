import { ParseError } from '../parsing/document.ts';
import { dotenvVariables, enclosingQuote, type Variable } from '../parsing/dotenv.ts';
import type { Hazard } from './hazard.ts';

/* Dotenv has no specification. "Other tools" are shells, Docker Compose, systemd, and the dotenv libraries of Node.js, Python and Go. */

type Rule = readonly [pattern: RegExp, message: string];

const literally = 'put the value in single quotes';
const expansion: Rule = [
  /\$[\w{($]|`/,
  `other tools expand "$" or backticks, but Skerry expands nothing; write the final value, or ${literally}`,
];

const unquotedRules: readonly Rule[] = [
  [
    /^["']/,
    'Skerry keeps the quotes, because the value is not wholly in them; end the line with the closing quote, and put a comment on a line of its own',
  ],
  [
    /#/,
    `other tools start a comment at an unquoted "#", but Skerry keeps it in the value; put the comment on a line of its own, or ${literally}`,
  ],
  [/^\s|\s$/, 'other tools remove the spaces around a value, but Skerry keeps them; remove them, or use quotes'],
  expansion,
  [
    /\\n/,
    'Skerry reads an unquoted \\n as a newline, but other tools do not; use double quotes for a newline, or single quotes for a backslash',
  ],
  [/\\/, `other tools remove an unquoted backslash, but Skerry keeps it; ${literally}`],
];

const doubleQuotedRules: readonly Rule[] = [
  [/\\(?!n)/, `other tools read a backslash as an escape, but Skerry knows only \\n; ${literally}, without escapes`],
  [/"/, `other tools end the value at its second double quote, but Skerry at the last one; ${literally}`],
  expansion,
];

const singleQuotedRules: readonly Rule[] = [
  [/'/, 'other tools end the value at its second single quote, but Skerry at the last one; use double quotes'],
];

/** Yields at most one hazard for each variable. No message quotes the text. */
export function* dotenvHazards(text: string): Generator<Hazard> {
  let variables: Variable[];
  try {
    variables = dotenvVariables(text);
  } catch (error) {
    if (!(error instanceof ParseError)) throw error;
    // Without a schema the file may be meant for another tool, so nothing else reports this.
    const offset = text.split('\n', (error.line ?? 1) - 1).reduce((sum, { length }) => sum + length + 1, 0);
    return yield { offset, message: `the agent's --env-from would refuse the file, which ${error.explained(true)}` };
  }
  for (const variable of variables) {
    const message = hazardOf(variable);
    if (message !== undefined) yield { offset: variable.offset, message };
  }
}

function hazardOf({ name, written }: Variable): string | undefined {
  if (!/^[A-Za-z_]\w*$/.test(name))
    return 'shells and systemd drop a variable whose name has "." or "-", or starts with a digit; rename it, or start the application without a shell';
  const quote = enclosingQuote(written);
  const rules = quote === null ? unquotedRules : quote === '"' ? doubleQuotedRules : singleQuotedRules;
  const inner = quote === null ? written : written.slice(1, -1);
  return rules.find(([pattern]) => pattern.test(inner))?.[1];
}
