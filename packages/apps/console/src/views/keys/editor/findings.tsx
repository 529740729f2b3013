import { countText, listText } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import type { SyntaxProblem } from '../../../model/json-syntax.ts';
import { Shown } from '../../../parts/shown.tsx';
import type { Check } from './check.ts';

export const warningsText = 'Warning: some applications may refuse this value or read it differently.';

interface FindingsProps {
  readonly check: Check;
  readonly onLine: (line: number) => void;
}

/** The errors and warnings of a value, each with a button that goes to its line. */
export function Findings({ check, onLine }: FindingsProps): JSX.Element {
  const { schemas, violations, notJson, warnings, failure } = check;
  const item = ({ line, message, schema = '' }: SyntaxProblem & { readonly schema?: string }, at = 0): JSX.Element => (
    <li key={at}>
      {line !== null && (
        <button type="button" class="plain" onClick={() => onLine(line)}>
          Line {line}:
        </button>
      )}{' '}
      <Shown text={schema === '' ? message : `${message} (schema "${schema}")`} />
    </li>
  );
  return (
    <>
      {violations.length > 0 && (
        <div class="between violated">
          <strong>Fix {countText(violations.length, 'error')} before you save.</strong>
          <ul class="findings">{violations.map(item)}</ul>
        </div>
      )}
      {notJson !== null && (
        <div class="between">
          <strong>{notJsonText(notJson)}</strong>
          <ul class="findings">{item(notJson)}</ul>
        </div>
      )}
      {warnings.length > 0 && (
        <div class="between">
          <strong>{warningsText}</strong>
          <ul class="findings">{warnings.map(item)}</ul>
        </div>
      )}
      {violations.length === 0 && schemas.length > 0 && (
        <p class="hint">
          The value matches the {schemas.length === 1 ? 'schema' : 'schemas'} <Shown text={listText(schemas)} />.
        </p>
      )}
      {failure !== null && <p class="hint">Schemas cannot be checked until you save: {failure}.</p>}
    </>
  );
}

export function notJsonText({ replacesJson }: NonNullable<Check['notJson']>): string {
  return `${replacesJson ? 'The current value is JSON' : 'The key ends with .json'}, but the new value is not valid JSON.`;
}
