import { guideOf, isBroken, type Overview, overviewOf } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { linkTo } from '../../io/route.ts';
import { useStore } from '../../io/store.ts';
import { useAsked } from '../../parts/asked.ts';
import { Terms, Writes } from './outage/results.tsx';
import { OutageRun, type OutageState } from './outage/run.ts';
import type { DemonstrationProps } from './props.ts';

/** The run outlives the view, so that the user can look at the map during the outage. */
let sharedRun: OutageRun | undefined;

/** Kills a region, and shows which writes survive and where a global leader goes. */
export function Outage({ cluster, databases, chaos }: DemonstrationProps): JSX.Element {
  const run = (sharedRun ??= new OutageRun(databases, chaos));
  const state = useStore(run.state);
  const supervisor = useAsked(() => chaos.hasSupervisor(), [chaos]);
  const [chosen, setChosen] = useState<string>();
  const overview = overviewOf(cluster);
  const names = overview.regions.map(({ name }) => name);
  if (supervisor.state === 'waiting') return <p class="hint">Loading nodes…</p>;
  if (names.length < 3 || supervisor.state === 'failed' || !supervisor.value) return <Requirements />;

  const { phase, writes, terms, problem } = state;
  // After a reload, only the cluster knows which region was killed.
  const dead = overview.regions.find((each) => each.state === 'down')?.name;
  const preferred = chosen ?? (state.region || names.findLast((name) => name !== guideOf(cluster)?.region));
  const region = phase === 'ready' ? (dead ?? preferred ?? '') : state.region;
  const isHealthy = isReady(overview);
  const canStart = phase === 'ready' && isHealthy;
  const canRestart = phase === 'killed' || (phase === 'ready' && dead !== undefined);
  const step = (text: string, isEnabled: boolean, act: () => Promise<void>): JSX.Element => (
    <button type="button" class={isEnabled ? 'main' : ''} disabled={!isEnabled} onClick={() => void act()}>
      {text}
    </button>
  );
  return (
    <>
      <p>
        This page runs one application in each region, and the applications hold a global election. The leader’s
        datacenter then fails in the worst way: its links break, it accepts a few more writes, and all its processes
        die.
      </p>
      <section class="card" aria-labelledby="outage">
        <h2 id="outage">Elect, kill, restart</h2>
        <p class="buttons">
          <label>
            Region to lose{' '}
            <select
              value={region}
              disabled={!canStart}
              onChange={({ currentTarget }) => setChosen(currentTarget.value)}
            >
              {names.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </label>
          {step('Elect and write', canStart, () =>
            run.start(
              region,
              names.filter((name) => name !== region),
            ),
          )}
          {step(`Kill ${region}`, phase === 'running', () => run.kill())}
          {step(`Restart ${region}`, canRestart, () => run.restart(region))}
        </p>
        <p role="status">
          {statusText({ ...state, region }, { isHealthy, canRestart })}{' '}
          {phase === 'killed' && <a href={linkTo('map')}>See the incident on the map.</a>}
        </p>
        {problem !== null && <p role="alert">{problem}</p>}
      </section>
      {terms.length > 0 && <Terms terms={terms} />}
      {writes.length > 0 && (
        <Writes writes={writes} reader={names.find((name) => name !== state.region) ?? ''} databases={databases} />
      )}
    </>
  );
}

function isReady({ regions, links, voting }: Overview): boolean {
  const voters = voting?.voters.filter(({ counts }) => counts) ?? [];
  return (
    regions.every(({ state }) => state === 'up') &&
    !links.some((link) => isBroken(link) || link.isInjected) &&
    voters.length >= 3
  );
}

function statusText(
  { phase, region, terms, writes }: OutageState,
  { isHealthy, canRestart }: { readonly isHealthy: boolean; readonly canRestart: boolean },
): string {
  const leader = terms.find(({ state }) => state === 'leader')?.region;
  switch (phase) {
    case 'ready':
      if (canRestart) return `${region} is down.`;
      if (!isHealthy) return 'Waiting until three voting regions are available and connected…';
      return writes.length === 0
        ? `Choose “Elect and write” to make the application in ${region} the leader.`
        : 'All regions are running. The disks survived, so the missing writes replicate now. Had the disks been destroyed, those writes would be lost.';
    case 'electing':
      return `The application in ${region} is campaigning…`;
    case 'running':
      return `${leader === undefined ? 'The applications are campaigning.' : `The application in ${leader} leads.`} Now kill ${region}.`;
    case 'killing':
      return `Cutting the links of ${region}, writing, and killing its nodes…`;
    case 'killed':
      return leader === undefined
        ? `${region} was killed. The other applications wait for the leader’s lock to expire…`
        : `${region} was killed. The application in ${leader} leads, and no operator was needed.`;
  }
}

function Requirements(): JSX.Element {
  return (
    <p>
      This demonstration needs a dev cluster with at least three regions, so that a majority survives the loss of one.{' '}
      <code>npm start</code> runs such a cluster. To start one in addition to this cluster, run{' '}
      <code>./skerry dev --regions 3 --base-port 9000 --data .skerry/outage</code> and open{' '}
      <a href="http://127.0.0.1:9112/#/try/outage">its console</a>.
    </p>
  );
}
