import { hasQuorum, type NodeView, outOfServiceRole } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { State } from './state.tsx';

export function NodeState({ node: { presence, status } }: { readonly node: NodeView }): JSX.Element {
  if (presence === 'down') return <State tone="wrong">down</State>;
  if (presence === 'hidden') return <State tone="quiet">unknown</State>;
  if (status === null) return <State tone="quiet">connecting</State>;
  if (status.stopping) return <State tone="soon">stopping</State>;
  const role = outOfServiceRole(status);
  if (role !== null) return <State tone="wrong">{role}</State>;
  if (typeof status.notReady === 'string') return <State tone="soon">not ready</State>;
  if (status.storageFull) return <State tone="wrong">disk full</State>;
  return hasQuorum(status) ? <State tone="well">healthy</State> : <State tone="soon">no quorum</State>;
}
