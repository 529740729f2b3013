import { countText } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Nodes } from '../../io/nodes.ts';
import { linkTo } from '../../io/route.ts';
import { readViolations, type ViolationPage } from '../../io/schemas.ts';
import { whyOf } from '../../parts/asked.ts';
import { Shown } from '../../parts/shown.tsx';

interface ViolationsProps {
  readonly nodes: Nodes;
  readonly region: string;
  /** Empty for all schemas. */
  readonly schema: string;
}

/** The accumulated results of the pages that have been checked so far. */
interface Scan extends ViolationPage {
  readonly isRunning: boolean;
  readonly failure: string | null;
}

/** A scan pauses each time it has found this many new violations. */
const pageViolations = 100;
const start: Scan = { checked: 0, violations: [], next: '', isRunning: true, failure: null };

/** Checks the stored values page by page, and lists the violations as they are found. */
export function Violations({ nodes, region, schema }: ViolationsProps): JSX.Element {
  const [scan, setScan] = useState(start);
  useEffect(() => {
    const run = { isOver: !scan.isRunning };
    void (async () => {
      let current = scan;
      while (!run.isOver && current.isRunning) {
        current = await advance(current, { nodes, schema, pauseAt: scan.violations.length + pageViolations });
        if (!run.isOver) setScan(current);
      }
    })();
    return () => void (run.isOver = true);
  }, [scan.isRunning]);
  const { checked, violations, next, isRunning, failure } = scan;
  const counts = `${countText(violations.length, 'violation')} in ${countText(checked, 'checked value')}`;
  const step = (): void => setScan(next === null ? start : { ...scan, isRunning: !isRunning, failure: null });
  return (
    <section class="card" aria-labelledby="violations">
      <h2 id="violations">Violations in {region}</h2>
      <p role="status" class="hint" aria-busy={isRunning}>
        {next === null ? `${counts}.` : `${counts} so far. ${isRunning ? 'Checking…' : 'More values remain.'}`}
      </p>
      <ul class="records">
        {violations.map(({ key, line, message, schema: name }, at) => (
          <li key={at}>
            <a href={linkTo('keys', key)}>
              <Shown text={key} />
            </a>
            <Shown text={`${line === null ? '' : `, line ${line}`}: ${message}`} />{' '}
            <span class="hint">
              <Shown text={`(schema "${name}")`} />
            </span>
          </li>
        ))}
      </ul>
      {failure !== null && <p role="alert">The check failed: {failure}.</p>}
      <button type="button" onClick={step}>
        {isRunning ? 'Pause' : next === null ? 'Check again' : 'Continue checking'}
      </button>
    </section>
  );
}

async function advance(
  scan: Scan,
  { nodes, schema, pauseAt }: Omit<ViolationsProps, 'region'> & { readonly pauseAt: number },
): Promise<Scan> {
  try {
    const { checked, violations: found, next } = await readViolations(nodes, schema, scan.next ?? '');
    const violations = [...scan.violations, ...found];
    const isRunning = next !== null && violations.length < pauseAt;
    return { checked: scan.checked + checked, violations, next, isRunning, failure: null };
  } catch (error) {
    return { ...scan, isRunning: false, failure: whyOf(error) };
  }
}
