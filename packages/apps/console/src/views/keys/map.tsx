import type { Client, TxnStep } from '@skerry/client';
import { fieldsProblem, parseFields, type JsonFields } from '@skerry/protocol';
import type { JSX } from 'preact';
import { readKey } from '../../io/keys.ts';
import { writeChecked } from '../../io/write.ts';
import { excerptOf, numberText } from '../../model/text.ts';
import { useMay } from '../../parts/rights.ts';
import { Preview } from '../../parts/shown.tsx';
import { type Column, Table } from '../../parts/table.tsx';
import { ChangeButton, ChangedError, ChangeForm } from './change.tsx';
import type { OpenKey } from './open-key.ts';

/** The page renders at most this many fields, and shows only the number of the rest. */
const fieldsMax = 500;
const valueLengthMax = 300;
/** A write is repeated if another field changes between its read and its commit. */
const attemptsMax = 3;

/** A field's name, and its value as JSON. */
type Field = readonly [name: string, json: string];

export function MapEditor({ fields, ...open }: OpenKey & { readonly fields: JsonFields }): JSX.Element {
  const key = open.name;
  const names = Object.keys(fields);
  const shown = names.slice(0, fieldsMax).map((name): Field => [name, JSON.stringify(fields[name])]);
  const removal: Column<Field> = {
    heading: 'Action',
    cell: ([name]) => (
      <ChangeButton
        open={open}
        label={`Remove ${name.slice(0, 60)}`}
        write={(db) => writeField(db, { key, name, seen: shown }, { map: key, remove: name })}
      >
        remove
      </ChangeButton>
    ),
  };
  const columns: readonly Column<Field>[] = [
    { heading: 'Field', cell: ([name]) => <Preview text={name} /> },
    { heading: 'Value', cell: ([, json]) => <Preview text={json} lengthMax={valueLengthMax} /> },
    ...(useMay('change', key) ? [removal] : []),
  ];
  return (
    <>
      {names.length === 0 ? (
        <p>The map is empty.</p>
      ) : (
        <Table caption="Fields" columns={columns} rows={shown} keyOf={([name]) => name} />
      )}
      {names.length > fieldsMax && <p class="hint">And {numberText(names.length - fieldsMax)} more.</p>}
      <ChangeForm
        open={open}
        form="map"
        initial={{ name: '', json: '' }}
        seen={shown}
        write={(db, { name, json }, seen) =>
          writeField(db, { key, name, seen }, { map: key, update: fieldFrom(name, json) })
        }
        verb="Set"
      >
        {(bind) => (
          <>
            <label>
              Field <input {...bind('name')} required autocomplete="off" spellcheck={false} />
            </label>
            <label>
              JSON value <input {...bind('json')} required autocomplete="off" spellcheck={false} />
            </label>
          </>
        )}
      </ChangeForm>
    </>
  );
}

/** Changes one field, if it still is as the user saw it. */
async function writeField(
  db: Client,
  { key, name, seen }: { readonly key: string; readonly name: string; readonly seen: readonly Field[] },
  step: TxnStep,
): Promise<void> {
  const expected = new Map(seen).get(name);
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const base = await readKey(db, key, true);
    if (base?.view?.type !== 'map') throw new Error('Nothing was changed, because the map no longer exists.');
    const json = Object.hasOwn(base.view.map, name) ? JSON.stringify(base.view.map[name]) : undefined;
    if (json !== expected) {
      const others = seen.filter(([each]) => each !== name);
      const now =
        json === undefined ? 'It was removed' : `It is now ${excerptOf(json, expected ?? '', valueLengthMax)}`;
      throw new ChangedError(
        `Nothing was written, because the field changed in the meantime. ${now}. To change it anyway, try again.`,
        json === undefined ? others : [...others, [name, json]],
      );
    }
    if (await writeChecked(db, { key, base, step })) return;
  }
  throw new Error('Nothing was written, because other fields kept changing. Try again.');
}

export function fieldFrom(name: string, json: string): JsonFields {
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
