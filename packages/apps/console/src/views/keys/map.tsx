import { fieldsProblem, parseFields, type JsonFields } from '@skerry/protocol';
import type { JSX } from 'preact';
import { numberText } from '../../model/text.ts';
import { fieldOf } from '../../parts/field.ts';
import { Preview } from '../../parts/shown.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { ChangeForm, useChange } from './merging.tsx';
import type { OpenKey } from './open-key.ts';

/** The page renders at most this many fields, and shows only the number of the rest. */
const fieldsMax = 500;

export function MapEditor(props: OpenKey & { readonly fields: JsonFields }): JSX.Element {
  const [problem, change] = useChange(props);
  const { name: key, fields } = props;
  const names = Object.keys(fields);
  const columns: readonly Column<string>[] = [
    { heading: 'Field', cell: (name) => <Preview text={name} /> },
    { heading: 'Value', cell: (name) => <Preview text={JSON.stringify(fields[name])} lengthMax={300} /> },
    {
      heading: 'Action',
      cell: (name) => (
        <button
          type="button"
          class="plain"
          aria-label={`Remove ${name.slice(0, 60)}`}
          onClick={() => change((db, options) => db.map(key).remove(name, options))}
        >
          remove
        </button>
      ),
    },
  ];
  const set = (form: HTMLFormElement): void =>
    change(async (db, options) => {
      const written = await db.map(key).update(fieldFrom(fieldOf(form, 'field'), fieldOf(form, 'json')), options);
      form.reset();
      return written;
    });
  return (
    <>
      {names.length === 0 ? (
        <p>The map is empty.</p>
      ) : (
        <Table caption="Fields" columns={columns} rows={names.slice(0, fieldsMax)} keyOf={(name) => name} />
      )}
      {names.length > fieldsMax && <p class="hint">And {numberText(names.length - fieldsMax)} more.</p>}
      <ChangeForm problem={problem} onSubmit={set}>
        <label>
          Field <input name="field" required autocomplete="off" spellcheck={false} />
        </label>
        <label>
          JSON value <input name="json" required autocomplete="off" spellcheck={false} />
        </label>
        <button type="submit">Set</button>
      </ChangeForm>
    </>
  );
}

function fieldFrom(name: string, json: string): JsonFields {
  try {
    JSON.parse(json);
  } catch {
    throw new Error('The value is not valid JSON. Put text in double quotes.');
  }
  const fields = new TextEncoder().encode(`{${JSON.stringify(name)}:${json}}`);
  const problem = fieldsProblem(fields);
  if (problem !== null) throw new Error(`The field was not set: ${problem}.`);
  return parseFields(fields);
}
