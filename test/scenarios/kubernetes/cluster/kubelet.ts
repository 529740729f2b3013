import { join } from 'node:path';
import { keyOf, pathOf, type ApiObject } from './api.ts';
import type { Image } from './container.ts';
import { PodRunner, type PodContext } from './pod-runner.ts';
import type { Pod } from './pod-spec.ts';

export interface Claim extends ApiObject {
  readonly spec: { readonly resources: { readonly requests: { readonly storage: string } } };
  readonly status: { readonly phase?: string };
}

/** The only repository from which images can be pulled. */
export const imageRepository = 'registry.example.com/skerry';

/** `images` is by tag. */
type KubeletOptions = Omit<PodContext, 'claimDirectory' | 'imageOf'> & {
  readonly images: Readonly<Record<string, Image>>;
};

const machineCount = 3;

/** Stands in for the scheduler, the volume provisioner and the kubelets of three machines in three zones. */
export class Kubelet {
  pods: ReadonlyMap<string, Pod> = new Map();
  claims: ReadonlyMap<string, Claim> = new Map();
  readonly #context: PodContext;
  /** By the pod's uid. */
  readonly #runners = new Map<string, PodRunner>();
  /** The uids of pods and claims whose binding was requested. */
  readonly #bound = new Set<string>();
  readonly #unschedulable = new Set<string>();
  readonly #withLoadedImages = new Set<string>();
  #addressCount = 0;

  private constructor({ images, ...context }: KubeletOptions) {
    const claimDirectory = (namespace: string, name: string): string | null => {
      const metadata = this.claims.get(`${namespace}/${name}`)?.metadata;
      return metadata === undefined || metadata.deletionTimestamp !== undefined
        ? null
        : join(context.state, 'claims', metadata.uid);
    };
    const imageOf = (namespace: string, reference: string): Image | null => {
      const [repository, tag = ''] = reference.split(':');
      const isLoaded = repository === 'skerry' && this.#withLoadedImages.has(namespace);
      return isLoaded || repository === imageRepository ? (images[tag] ?? null) : null;
    };
    this.#context = { ...context, claimDirectory, imageOf };
  }

  static async start(context: KubeletOptions): Promise<Kubelet> {
    const { api } = context;
    for (let i = 0; i < machineCount; i++) {
      const labels = { 'topology.kubernetes.io/zone': `zone-${i}` };
      await api.send('POST /api/v1/nodes', { metadata: { name: `machine-${i}`, labels } });
    }
    await api.send('POST /apis/storage.k8s.io/v1/storageclasses', {
      metadata: { name: 'standard', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
      provisioner: 'example.com/directories',
      allowVolumeExpansion: true,
    });
    const kubelet = new Kubelet(context);
    kubelet.claims = await api.mirror('/api/v1/persistentvolumeclaims', () => kubelet.#reconcile());
    kubelet.pods = await api.mirror('/api/v1/pods', () => kubelet.#reconcile());
    return kubelet;
  }

  /** While it is false, a new pod called `NAMESPACE/NAME` stays Pending. */
  setSchedulable(key: string, isSchedulable: boolean): void {
    if (isSchedulable) this.#unschedulable.delete(key);
    else this.#unschedulable.add(key);
    this.#reconcile();
  }

  /** Makes `skerry:TAG` available to the pods of a namespace, as `kind load` does for a cluster. */
  loadImages(namespace: string): void {
    this.#withLoadedImages.add(namespace);
  }

  pidsOf({ metadata }: Pod): number[] {
    return this.#runners.get(metadata.uid)?.container?.pids ?? [];
  }

  #reconcile(): void {
    const existing = new Set(Array.from(this.pods.values(), ({ metadata }) => metadata.uid));
    for (const [uid, runner] of this.#runners) {
      if (existing.has(uid)) continue;
      runner.terminate(0);
      this.#runners.delete(uid);
    }
    for (const claim of this.claims.values()) this.#bindClaim(claim);
    for (const pod of this.pods.values()) {
      const { uid, deletionGracePeriodSeconds } = pod.metadata;
      if (pod.spec.nodeName === undefined) this.#schedule(pod);
      else if (!this.#runners.has(uid)) this.#runners.set(uid, new PodRunner(pod, this.#newAddress(), this.#context));
      if (deletionGracePeriodSeconds !== undefined) this.#runners.get(uid)?.terminate(deletionGracePeriodSeconds);
    }
  }

  #bindClaim({ metadata }: Claim): void {
    if (this.#bound.has(metadata.uid)) return;
    this.#bound.add(metadata.uid);
    const patch = { status: { phase: 'Bound' } };
    void this.#context.api.send(`PATCH ${pathOf('persistentvolumeclaims', metadata)}/status`, patch, [404]);
  }

  #schedule(pod: Pod): void {
    const { api, claimDirectory } = this.#context;
    const { namespace, name, uid } = pod.metadata;
    const claims = pod.spec.volumes.flatMap((volume) => volume.persistentVolumeClaim?.claimName ?? []);
    if (this.#bound.has(uid) || this.#unschedulable.has(keyOf(pod))) return;
    if (claims.some((claim) => claimDirectory(namespace, claim) === null)) return;
    this.#bound.add(uid);
    const machine = Number(name.slice(name.lastIndexOf('-') + 1)) % machineCount;
    const binding = { metadata: { name, uid }, target: { kind: 'Node', name: `machine-${machine}` } };
    void api.send(`POST ${pathOf('pods', pod.metadata)}/binding`, binding, [404, 409]);
  }

  /** Addresses are never reused, so an outdated DNS record leads nowhere. */
  #newAddress(): string {
    const number = this.#addressCount++;
    return `10.244.${1 + Math.floor(number / 250)}.${1 + (number % 250)}`;
  }
}
