import { guideOf } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Nodes } from '../io/nodes.ts';
import { linkTo } from '../io/route.ts';
import { listSchemas, readSchema, type SchemaSummary } from '../io/schemas.ts';
import { numberText } from '../model/text.ts';
import { contentOf } from '../model/value.ts';
import { useAsked } from '../parts/asked.ts';
import { ContentOf } from '../parts/content.tsx';
import { Shown } from '../parts/shown.tsx';
import { State } from '../parts/state.tsx';
import { type Column, Table } from '../parts/table.tsx';
import type { ViewProps } from './props.ts';
import { Violations } from './schemas/violations.tsx';

const everyMs = 5_000;
/** The number of schemas shown at first, and added by "Show more schemas". */
const pageSchemas = 50;

const columns: readonly Column<SchemaSummary>[] = [
  {
    heading: 'Schema',
    cell: ({ name }) => (
      <a href={linkTo('schemas', name)}>
        <Shown text={name} />
      </a>
    ),
  },
  { heading: 'Set by', cell: ({ prefix }) => (prefix === undefined ? 'an operator' : 'a manifest') },
  {
    heading: 'Keys',
    cell: ({ keys }) => (
      <span class="patterns">
        {keys.map((pattern) => (
          <code key={pattern}>
            <Shown text={pattern} />
          </code>
        ))}
      </span>
    ),
  },
  { heading: 'Format', cell: ({ format }) => format ?? 'by extension' },
  { heading: 'Checks', cell: ({ syntaxOnly }) => (syntaxOnly ? 'syntax only' : 'JSON Schema') },
  { heading: 'Values', cell: ({ secret }) => (secret ? <State tone="soon">secret</State> : 'visible') },
];

/** Shows all schemas, or the schema that the URL names, with the stored values that violate them. */
export function SchemasView({ cluster, nodes, rest }: ViewProps): JSX.Element {
  const region = guideOf(cluster)?.region ?? '';
  return (
    <>
      <h1>Schemas</h1>
      <p>
        Nodes refuse a write that violates a schema of its key. This page covers the keys that you may read. To change
        an operator's schema, run <code>skerry schema set</code>. To change a manifest's schema, edit the repository and
        run <code>skerry apply</code>.
      </p>
      {rest === '' ? (
        <AllSchemas key={region} nodes={nodes} region={region} />
      ) : (
        <OneSchema key={`${region} ${rest}`} nodes={nodes} region={region} name={rest} />
      )}
    </>
  );
}

interface SchemasProps {
  readonly nodes: Nodes;
  readonly region: string;
}

function AllSchemas({ nodes, region }: SchemasProps): JSX.Element {
  const asked = useAsked(() => listSchemas(nodes), [], { everyMs });
  const [count, setCount] = useState(pageSchemas);
  if (asked.state === 'waiting') return <p class="hint">Reading the schemas…</p>;
  if (asked.state === 'failed') return <p role="alert">The schemas cannot be read: {asked.why}.</p>;
  const schemas = asked.value;
  if (schemas.length === 0) return <p class="card">There are no schemas for your keys.</p>;
  return (
    <>
      <section class="card schemas" aria-labelledby="all-schemas">
        <h2 id="all-schemas">All schemas</h2>
        <Table
          caption="Schemas"
          columns={columns}
          rows={schemas.slice(0, count)}
          keyOf={({ name, prefix = '' }) => `${prefix}\0${name}`}
        />
        {schemas.length > count && (
          <button type="button" onClick={() => setCount(count + pageSchemas)}>
            Show more schemas ({numberText(schemas.length - count)} left)
          </button>
        )}
      </section>
      <Violations nodes={nodes} region={region} schema="" />
    </>
  );
}

function OneSchema({ nodes, region, name }: SchemasProps & { readonly name: string }): JSX.Element {
  const asked = useAsked(() => readSchema(nodes, name), [], { everyMs });
  const schema = asked.state === 'here' ? asked.value : null;
  return (
    <>
      <section class="card schemas" aria-labelledby="schema-name">
        <h2 id="schema-name" class="name">
          <Shown text={name} />
        </h2>
        {asked.state === 'waiting' && <p class="hint">Reading the schema…</p>}
        {asked.state === 'failed' && <p role="alert">The schema cannot be read: {asked.why}.</p>}
        {schema !== null && <Table caption="Settings" columns={columns} rows={[schema]} keyOf={() => name} />}
        {schema?.schema != null && <ContentOf content={contentOf(new TextEncoder().encode(schema.schema))} />}
        <a href={linkTo('schemas')}>All schemas</a>
      </section>
      {schema !== null && <Violations nodes={nodes} region={region} schema={name} />}
    </>
  );
}
