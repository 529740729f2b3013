import { countText } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import type { Databases } from '../../../io/databases.ts';
import { useStore } from '../../../io/store.ts';
import { Writer } from '../../../io/writer.ts';
import { numberText, secondsText } from '../../../model/text.ts';

const prefix = 'console/scaling/';

/** A continuous write load, which shows whether membership changes affect clients. */
export function Writes({ region, databases }: { readonly region: string; readonly databases: Databases }): JSX.Element {
  const writer = useMemo(() => new Writer(prefix), []);
  useEffect(() => () => writer.stop(), [writer]);
  const { isRunning, answered, failed, problem, perSecond, slowestMs } = useStore(writer.tally);
  const calls = answered + failed;
  return (
    <section class="card" aria-labelledby="load">
      <h2 id="load">Load</h2>
      <p class="buttons">
        <button
          type="button"
          class={isRunning ? '' : 'main'}
          onClick={() => (isRunning ? writer.stop() : writer.start(() => databases.ofRegion(region)))}
        >
          {isRunning ? 'Stop writing' : 'Start writing'}
        </button>
      </p>
      {calls === 0 ? (
        <p>This page writes keys under {prefix}, across all partitions, until you stop it or leave the page.</p>
      ) : (
        <dl class="facts">
          <dt>Acknowledged</dt>
          <dd>
            {countText(answered, 'write')}, {numberText(isRunning ? perSecond : 0)} per second
          </dd>
          <dt>Slowest</dt>
          <dd>{isRunning ? `${secondsText(slowestMs / 1_000)} in the last 5 seconds` : '–'}</dd>
          <dt>Failed</dt>
          <dd>{failed === 0 ? 'none' : `${numberText(failed)}: ${problem}`}</dd>
        </dl>
      )}
    </section>
  );
}
