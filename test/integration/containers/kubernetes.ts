import { startMachine } from './images.ts';
import type { Machine } from './machine.ts';

/** Starts a machine that is a Kubernetes cluster of one node, with the images `skerry` and `shop`. */
export async function startKubernetes(): Promise<Machine> {
  const machine = await startMachine();
  try {
    await machine.run('/src/test/integration/containers/machine/kubernetes.sh || { tail -n 10 logs/* >&2; exit 1; }');
    return machine;
  } catch (error) {
    await machine.stop();
    throw error;
  }
}

/** Installs the chart as the release `north`, in a namespace that enforces the strictest Pod Security Standard. */
export async function installChart(
  machine: Machine,
  { before = '', flags = '--set insecure=true' } = {},
): Promise<void> {
  await machine.run(`kubectl create namespace north
    kubectl label namespace north pod-security.kubernetes.io/enforce=restricted
    ${before}
    helm -n north install north /src/infra/helm/skerry ${flags}
    ${awaited('-n north rollout status statefulset/north')}`);
}

/** A command of kubectl that waits, and describes the pods if it times out. */
export function awaited(args: string): string {
  return `kubectl ${args} --timeout 4m || { kubectl get pods -A; kubectl events -A | tail -n 15; exit 1; } >&2`;
}
