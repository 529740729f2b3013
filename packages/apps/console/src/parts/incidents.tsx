import { durationText } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import type { Incident } from '../model/incidents/tracker.ts';
import { timeText } from '../model/text.ts';
import { State } from './state.tsx';

export function IncidentList({ incidents }: { readonly incidents: readonly Incident[] }): JSX.Element {
  return (
    <ul class="incidents">
      {incidents.map((incident) => (
        <IncidentCard key={incident.id} incident={incident} />
      ))}
    </ul>
  );
}

function IncidentCard({ incident }: { readonly incident: Incident }): JSX.Element {
  const { severity, title, effect, nextStep, startedAtMs, firstSeenMs } = incident;
  const tone = severity === 'critical' ? 'wrong' : 'soon';
  const sinceMs = startedAtMs ?? firstSeenMs;
  return (
    <li class={`card incident ${tone}`}>
      <h3>
        <State tone={tone}>{severity}</State> {title}
      </h3>
      <dl class="facts">
        <dt>{startedAtMs === null ? 'First seen' : 'Started'}</dt>
        <dd>
          <time dateTime={new Date(sinceMs).toISOString()}>{timeText(sinceMs)}</time>,{' '}
          {durationText(Math.max(0, Date.now() - sinceMs) / 1_000)} ago
        </dd>
        <dt>Effect</dt>
        <dd>{withCode(effect)}</dd>
        <dt>Next step</dt>
        <dd>{withCode(nextStep)}</dd>
      </dl>
    </li>
  );
}

function withCode(text: string): (JSX.Element | string)[] {
  return text.split('`').map((piece, i) => (i % 2 === 0 ? piece : <code key={i}>{piece}</code>));
}
