import { programPath } from '../lib/programs.ts';
import type { Sandbox } from '../lib/scenario.ts';
import { startEtcd } from '../lib/servers.ts';

/** The output of `go/cmd/differential`, whose `report` describes the fields. */
export interface DifferentialReport {
  readonly calls: number;
  readonly gatewayCalls: number;
  readonly watches: number;
  readonly events: number;
  readonly errors: Readonly<Record<string, number>>;
  readonly differences: readonly { readonly kind: string }[];
}

export const differentialRow = { client: 'etcd differential test', needs: ['etcd', 'etcd-differential'] } as const;

/** Starts a real etcd of one node, and resolves to its endpoint. */
export async function startReference(sandbox: Sandbox, flags: readonly string[] = []): Promise<string> {
  const { endpoints } = await sandbox.own(startEtcd({ flags: ['--unsafe-no-fsync', ...flags] }));
  return endpoints[0] as string;
}

/** Sends the same calls to a fresh `candidate` and to a new real etcd. */
export async function compareWithEtcd(
  sandbox: Sandbox,
  candidate: string,
  { seed, calls }: { seed: number; calls: number },
): Promise<DifferentialReport> {
  const reference = await startReference(sandbox);
  const flags = [`-reference=${reference}`, `-candidate=${candidate}`, `-seed=${seed}`, `-calls=${calls}`];
  return JSON.parse(await sandbox.run([programPath('etcd-differential'), ...flags])) as DifferentialReport;
}
