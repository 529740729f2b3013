/** An operator's change. `restarts/operator.ts` describes each. */
export type RestartChange =
  | 'write'
  | 'badWrite'
  | 'pickyWrite'
  | 'lateWrite'
  | 'sickWrite'
  | 'reload'
  | 'badReload'
  | 'rollout'
  | 'badRollout'
  | 'gatedRollout'
  | 'hotfixedRollout'
  | 'undoneRollout'
  | 'revocation';

/** A fault that begins while an application restarts. `restarts/supervisor.ts` describes each. */
export type RestartDisturbance = 'kill' | 'stop' | 'pause' | 'freeze' | 'isolation' | 'partition' | 'outage';

export interface RestartingShape {
  /** The index of its home region. */
  readonly home: number;
  /** Null if the instance has no budget. */
  readonly maxUnavailable: number | null;
  /** The agent supervises the application. Otherwise a reload restarts it. */
  readonly hasCommand: boolean;
  readonly mayFailOver: boolean;
}

export interface RestartsPlan {
  /** Nothing is disturbed, so every good change must succeed in time. */
  readonly isCalm: boolean;
  readonly instances: readonly RestartingShape[];
  /** The option of that name. It is shorter than by default, so that a run reaches retries and switches without a slot. */
  readonly patienceMs: number;
  /** The changes happen in this order. */
  readonly changes: readonly RestartChange[];
  /** The disturbances from which each change draws its own. */
  readonly disturbances: readonly RestartDisturbance[];
}

declare module '../plan.ts' {
  interface Plan {
    readonly restarts?: RestartsPlan;
  }
}
