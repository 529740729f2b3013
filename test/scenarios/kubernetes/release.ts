import type { Member } from '@skerry/protocol';
import { chartOf } from './chart.ts';
import { isReady, type Pod } from './cluster/pod-spec.ts';
import { Load, type ClientOptions } from './load.ts';
import type { Trial } from './trial.ts';

interface StatefulSet {
  readonly metadata: { readonly generation: number };
  readonly spec: { readonly replicas: number };
  readonly status: { readonly observedGeneration?: number; readonly updateRevision?: string };
}

/** One release of the chart. Its name is also the name of its region. */
export class Release {
  readonly name: string;
  readonly namespace: string;
  /** For clients. */
  credentials: Pick<ClientOptions, 'tls' | 'accessToken'> = {};
  readonly #trial: Trial;

  constructor(trial: Trial, namespace: string, name = 'north') {
    this.#trial = trial;
    this.namespace = namespace;
    this.name = name;
  }

  /** Connects through the Service, from outside the namespace. */
  get clientOptions(): ClientOptions {
    const scheme = this.credentials.tls === undefined ? 'ws' : 'wss';
    return { endpoints: [`${scheme}://${this.name}.${this.namespace}:7110`], ...this.credentials };
  }

  kubectl(args: string): Promise<string> {
    return this.#trial.shell(`kubectl -n ${this.namespace} ${args}`);
  }

  helm(args: string): Promise<string> {
    return this.#trial.shell(`helm -n ${this.namespace} ${args}`);
  }

  /** Installs a release without TLS and tokens, unless `flags` add them. */
  async install(flags = ''): Promise<void> {
    await this.helm(
      `install ${this.name} infra/helm/skerry --create-namespace --set region=${this.name},image.repository=$IMAGE,insecure=true ${flags}`,
    );
  }

  /** Installs the chart of the row's earlier version with its default image, which must be loaded onto the machines. */
  async installEarlier(flags = ''): Promise<void> {
    this.#trial.cluster.kubelet.loadImages(this.namespace);
    await this.helm(`install ${this.name} ${chartOf(this.#trial.earlierCheckout)} --create-namespace ${flags}`);
  }

  async upgrade(flags: string): Promise<void> {
    await this.helm(`upgrade ${this.name} infra/helm/skerry --reuse-values ${flags}`);
  }

  /** Runs a section of the manual, which is written for the namespace `north`, in this release's namespace. */
  follow(heading: string, edit = (script: string): string => script): Promise<string> {
    return this.#trial.follow(heading, (script) =>
      edit(script).replaceAll(`-n ${this.name} `, `-n ${this.namespace} `),
    );
  }

  pods(): Pod[] {
    return [...this.#trial.cluster.kubelet.pods.values()].filter(
      ({ metadata }) => metadata.namespace === this.namespace,
    );
  }

  pod(ordinal: number): Pod | undefined {
    return this.pods().find(({ metadata }) => metadata.name === `${this.name}-${ordinal}`);
  }

  /** Equal as long as no pod was replaced. */
  podIds(): string[] {
    return this.pods()
      .map(({ metadata }) => metadata.uid + (metadata.deletionTimestamp ?? ''))
      .toSorted();
  }

  statefulSet(): Promise<StatefulSet | null> {
    return this.#trial.cluster.api.get(`/apis/apps/v1/namespaces/${this.namespace}/statefulsets/${this.name}`);
  }

  /** Waits until exactly `count` pods exist, and all are ready and up to date. */
  async untilRolledOut(count = 3): Promise<void> {
    await this.#trial.until(`${count} ready and updated pods of ${this.name}`, async () => {
      const isComplete = (): boolean => this.pods().length === count && this.pods().every(isReady);
      if (!isComplete()) return false;
      const set = await this.statefulSet();
      const isUpdated = (pod: Pod): boolean =>
        pod.metadata.labels?.['controller-revision-hash'] === set?.status.updateRevision;
      return (
        set?.status.observedGeneration === set?.metadata.generation && isComplete() && this.pods().every(isUpdated)
      );
    });
  }

  /** Runs `command`, which deletes a pod, and waits for its successor to exist. kubectl's own wait can miss a quick replacement. */
  async replace(
    ordinal: number,
    command = () => this.kubectl(`delete pod ${this.name}-${ordinal} --wait=false`),
  ): Promise<void> {
    const before = this.pod(ordinal)?.metadata.uid;
    await command();
    await this.#trial.until(
      `a new ${this.name}-${ordinal}`,
      () => (this.pod(ordinal)?.metadata.uid ?? before) !== before,
    );
  }

  /** Kills a pod without warning, as a failed machine does. Its successor stays Pending until {@link schedule}. */
  async crash(ordinal: number): Promise<void> {
    this.#trial.cluster.kubelet.setSchedulable(`${this.namespace}/${this.name}-${ordinal}`, false);
    await this.replace(ordinal, () => this.kubectl(`delete pod ${this.name}-${ordinal} --force --wait=false`));
  }

  schedule(ordinal: number): void {
    this.#trial.cluster.kubelet.setSchedulable(`${this.namespace}/${this.name}-${ordinal}`, true);
  }

  async members(): Promise<Member[]> {
    return JSON.parse(await this.kubectl(`exec ${this.name}-0 -- skerry member ls -o json`)) as Member[];
  }

  async expectVoters(count: number): Promise<void> {
    const roles = (await this.members()).map(({ node, role }) => `${node} ${role}`).toSorted();
    this.#trial.expect.equal(
      'the member list',
      roles,
      Array.from({ length: count }, (_, i) => `${this.name}-${i} voter`),
    );
  }

  async startLoad(): Promise<Load> {
    // A starting pod has a low priority and always waits for a CPU, but no write depends on it.
    const pids = (): number[] =>
      this.pods()
        .filter(isReady)
        .flatMap((pod) => this.#trial.cluster.kubelet.pidsOf(pod));
    const load = await Load.start(this.clientOptions, pids);
    this.#trial.loads.push({ load, release: this });
    return load;
  }
}
