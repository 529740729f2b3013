import { answers, listText, regionsOf, toleratedFailures } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useAction } from '../../parts/action.ts';
import { useAsked, whyOf } from '../../parts/asked.ts';
import { secondsText } from '../../model/text.ts';
import type { DemonstrationProps } from './props.ts';

const key = 'console/failover';

interface FailoverProps extends DemonstrationProps {
  readonly region: string;
  /** Null during an election. */
  readonly leader: string | null;
}

/** Kills the leader and writes immediately, so the next leader acknowledges the write. */
export function Failover({ cluster, databases, chaos, region, leader }: FailoverProps): JSX.Element | null {
  const supervisor = useAsked(() => chaos.hasSupervisor(), [chaos]);
  const [said, setSaid] = useState('');
  const [started, setStarted] = useState<string | null>(null);
  const [killing, starting] = [useAction(), useAction()];
  const nodes = cluster.nodes.filter((node) => node.region === region);
  const dead = nodes.filter((node) => !answers(node));
  const view = regionsOf(cluster).find(({ name }) => name === region);
  const isLastMajority = view === undefined || (toleratedFailures(view) ?? 0) === 0;

  const kill = async (name: string): Promise<void> => {
    setStarted(null);
    try {
      const db = await databases.ofRegion(region);
      // This write opens the connection, so that the measurement excludes connecting.
      await db.set(key, 'before');
      await chaos.process('kill', name);
      const startedMs = performance.now();
      setSaid(`${name} was killed. A write is waiting for a new leader…`);
      await db.set(key, `after ${name}`);
      setSaid(
        `${name} was killed. A new leader acknowledged the next write after ${secondsText((performance.now() - startedMs) / 1_000)}. You can now restart ${name}.`,
      );
    } catch (error) {
      setSaid(whyOf(error));
    }
  };
  const start = async (name: string): Promise<void> => {
    setSaid(`Starting ${name}…`);
    try {
      await chaos.process('restart', name);
      setStarted(name);
    } catch (error) {
      setSaid(whyOf(error));
    }
  };
  // A restarted node counts as back only once it responds.
  const isBack = nodes.some((node) => node.name === started && answers(node));
  if (supervisor.state !== 'here' || !supervisor.value) return null;
  return (
    <section class="card" aria-labelledby="failover">
      <h2 id="failover">Leader failover</h2>
      <p>
        Killing the leader simulates a crash. The other nodes elect a new leader, and no acknowledged write is lost.
      </p>
      <p class="buttons">
        {leader !== null && (
          <button type="button" disabled={isLastMajority} onClick={() => killing.run(() => kill(leader))}>
            Kill {leader}
          </button>
        )}
        {dead.map(({ name }) => (
          <button key={name} type="button" onClick={() => starting.run(() => start(name))}>
            Start {name}
          </button>
        ))}
      </p>
      {isLastMajority && (
        <p class="hint">
          {nodes.length === 1
            ? `${region} has only one node, so no other node can take over.`
            : `Killing ${leader ?? 'the leader'} would leave the region without a quorum.${dead.length === 0 ? '' : ` Start ${listText(dead.map(({ name }) => name))} first.`}`}
        </p>
      )}
      {said !== '' && (
        <p role="status">
          {isBack ? `${started} is running again. The leader sends it the writes that it missed.` : said}
        </p>
      )}
    </section>
  );
}
