import { addressLengthMax, isEndpoint, isHttpUrl, isSocketUrl } from '@skerry/base';
import type { MemberSpec } from '@skerry/api';

type Addresses = Pick<MemberSpec, 'peerUrl' | 'clientUrl' | 'adminUrl'>;

const forms = {
  peerUrl: { name: 'peer', isValid: isSocketUrl, example: 'ws://host:port or wss://host:port' },
  clientUrl: { name: 'client', isValid: isEndpoint, example: 'ws://host:port or wss://host:port' },
  adminUrl: { name: 'admin', isValid: isHttpUrl, example: 'http://host:port or https://host:port' },
} as const;

export const addressFields: readonly (keyof Addresses)[] = ['peerUrl', 'clientUrl', 'adminUrl'];

/** Why `url` is not a valid address of `owner`, or null if it is valid. */
export function addressProblem(field: keyof Addresses, url: string, owner: string): string | null {
  const { name, isValid, example } = forms[field];
  if (isValid(url)) return null;
  if (url.length > addressLengthMax)
    return `the ${name} address of ${owner} has ${url.length} characters, the limit is ${addressLengthMax}`;
  return `${JSON.stringify(url)} is not a valid ${name} address for ${owner}: use ${example}`;
}

/**
 * Version 0.2 commits addresses without validation. An invalid address counts as unknown until its node announces
 * another.
 */
export function usableAddresses(member: Addresses): Addresses {
  const usable = (field: keyof Addresses): string => (forms[field].isValid(member[field]) ? member[field] : '');
  return { peerUrl: usable('peerUrl'), clientUrl: usable('clientUrl'), adminUrl: usable('adminUrl') };
}
