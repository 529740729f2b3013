import { utf8Encode } from '@skerry/base';
import type { Client } from '@skerry/client';
import {
  applyRepository,
  planRepository,
  type Repository,
  type RepositoryApplyOptions,
  type RepositoryPlan,
  type RolloutChoices,
  type Target,
  type TargetResult,
} from '@skerry/delivery';
import { startWallMs } from '@skerry/testing/internal';
import type { ScriptedCluster } from './scripted-cluster.ts';

export const prefix = 'app/';
const stages = { stages: [{ count: 1 }], bakeMs: 200, deadlineMs: 3_000 };

/** Applies a repository with one target and the one file `a`. */
export class Pipeline {
  readonly db: Client;
  readonly #cluster: ScriptedCluster;
  lastPlan: RepositoryPlan | null = null;
  lastResults: readonly TargetResult[] = [];
  /** The prefixes of other services with the same file. They have no stages, and follow in a later entry. */
  laterPrefixes: readonly string[] = [];

  constructor(cluster: ScriptedCluster, client: Client) {
    this.#cluster = cluster;
    this.db = client;
  }

  async start(
    text: string,
    rollout: RolloutChoices = {},
    given: RepositoryApplyOptions = {},
  ): Promise<TargetResult | undefined> {
    const options = { wallClock: this.#wallClock, confirmMs: 1_000, ...given };
    const { wallClock, confirmMs, signal } = options;
    const repository = this.#repositoryOf(text, rollout);
    this.lastPlan = await planRepository(this.db, repository, {
      wallClock,
      confirmMs,
      ...(signal && { signal }),
      checkout: null,
      predict: false,
    });
    this.lastResults = await applyRepository(this.db, this.lastPlan, options);
    return this.lastResults[0];
  }

  apply(...input: Parameters<Pipeline['start']>): Promise<TargetResult | undefined> {
    return this.#cluster.finish(this.start(...input));
  }

  /** The warnings of `skerry plan`, for each target. */
  async warnings(text: string, rollout: RolloutChoices = {}): Promise<(readonly string[])[]> {
    const options = { wallClock: this.#wallClock, checkout: null };
    const { targets } = await this.#cluster.finish(planRepository(this.db, this.#repositoryOf(text, rollout), options));
    return targets.map(({ warnings }) => warnings);
  }

  readonly #wallClock = (): number => startWallMs + Math.round(this.#cluster.nowMs);

  #repositoryOf(text: string, rollout: RolloutChoices): Repository {
    const target: Target = {
      prefix,
      entry: 0,
      variables: { service: prefix },
      files: new Map([['a', utf8Encode(text)]]),
      sources: new Map(),
      directories: [],
      prune: false,
      schemas: [],
      rollout: { ...stages, ...rollout },
      problems: [],
      executables: [],
      isExcluded: () => false,
      isUnmanaged: () => false,
      isSecret: () => false,
      check: () => [],
    };
    const later = this.laterPrefixes.map((service) => ({
      ...target,
      prefix: service,
      entry: 1,
      variables: { service },
      rollout: {},
    }));
    return {
      file: '',
      targets: [target, ...later],
      unusedPatterns: [],
      hasTarget: () => true,
      isAbandoned: () => false,
    };
  }
}
