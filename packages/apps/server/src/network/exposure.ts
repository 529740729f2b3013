import { isLoopbackHost } from '@skerry/base';

/** A warning if other machines can reach this node without access control or without TLS. Null otherwise. */
export function exposureWarning(
  { host, tlsCert }: { readonly host: string; readonly tlsCert: string | null },
  { hasRules }: { readonly hasRules: boolean },
): string | null {
  if (isLoopbackHost(host)) return null;
  const problems = [
    ...(hasRules ? [] : ['access control is off, so anyone who can connect can read, change and delete all data']),
    ...(tlsCert === null ? ['TLS is off, so traffic is not encrypted'] : []),
  ];
  return problems.length === 0
    ? null
    : `the node listens on ${host}, and ${problems.join('; ')} (see docs/security.md)`;
}
