import { type Context, createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Caller } from '../model/fleet.ts';

/** `waiting` until the first response, and `unknown` if no node has reported the caller's rights. */
export type Rights = Caller | 'waiting' | 'unknown';

export const RightsContext: Context<Rights> = createContext<Rights>('waiting');

type Deed = 'read' | 'change' | 'changeSchemas' | 'operate';

/** The actions of access rules that each suffice for something that the console offers. */
const sufficient: Readonly<Record<Deed, readonly string[]>> = {
  read: ['read'],
  change: ['write', 'bypass', 'operate'],
  changeSchemas: ['schema', 'operate'],
  operate: ['operate'],
};

/**
 * Whether to offer something for a key or a whole prefix, or with null, for at least one key. If the rights are unknown,
 * everything is offered, because the node decides anyway, and an outage must not hide the button that aborts a rollout.
 */
export function may(rights: Rights, deed: Deed, name: string | null): boolean {
  if (typeof rights === 'string') return rights === 'unknown';
  const rules = rights.rules.filter(({ prefix }) => name === null || name.startsWith(prefix));
  return !rights.isOn || rules.some(({ allow }) => sufficient[deed].some((action) => allow.includes(action)));
}

export function useMay(deed: Deed, name: string | null): boolean {
  return may(useContext(RightsContext), deed, name);
}
