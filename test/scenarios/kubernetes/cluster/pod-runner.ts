import { appendFileSync, mkdirSync } from 'node:fs';
import { get as httpGet } from 'node:http';
import { get as httpsGet } from 'node:https';
import { join } from 'node:path';
import { pause } from '../../../support/harness/until.ts';
import { pathOf, type Api } from './api.ts';
import { Container, type Image } from './container.ts';
import type { Directories } from './control-plane.ts';
import type { Network } from './network.ts';
import { environmentOf, fillVolume, type Pod, type Probe } from './pod-spec.ts';
import { prioritize } from './processes.ts';

export interface PodContext extends Directories {
  readonly api: Api;
  readonly network: Network;
  /** Null if the image cannot be pulled. */
  readonly imageOf: (namespace: string, reference: string) => Image | null;
  /** The directory of a claim; null if it is missing or being deleted. */
  readonly claimDirectory: (namespace: string, name: string) => string | null;
}

const restartMs = 1_000;

/** Runs one pod as the kubelet does, from its first status until it deletes the object. */
export class PodRunner {
  container: Container | null = null;
  readonly #pod: Pod;
  readonly #address: string;
  readonly #context: PodContext;
  readonly #logFile: string;
  #isEnding = false;

  constructor(pod: Pod, address: string, context: PodContext) {
    this.#pod = pod;
    this.#address = address;
    this.#context = context;
    this.#logFile = join(context.logs, `${pod.metadata.namespace}_${pod.metadata.name}.log`);
    void this.#run();
  }

  terminate(graceSeconds: number): void {
    if (graceSeconds === 0) this.container?.kill();
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#log(`terminating within ${graceSeconds} s`);
    if (graceSeconds === 0) return;
    void this.container?.terminate();
    setTimeout(() => this.container?.kill(), graceSeconds * 1_000);
  }

  async #run(): Promise<void> {
    const { metadata } = this.#pod;
    await this.#report(false);
    while (!this.#isEnding) {
      this.container = await this.#start();
      if (this.container !== null) {
        void this.#probe(this.container);
        await this.container.exited;
        this.#log('exited');
        await this.#report(false);
      }
      if (!this.#isEnding) await pause(restartMs);
    }
    const options = { gracePeriodSeconds: 0, preconditions: { uid: metadata.uid } };
    await this.#context.api.send(`DELETE ${pathOf('pods', metadata)}`, options, [404, 409]);
  }

  /** Null while something that the pod needs is missing. */
  async #start(): Promise<Container | null> {
    const { api, network, imageOf, state, claimDirectory } = this.#context;
    const { metadata, spec } = this.#pod;
    const [{ image: reference, command = ['skerry', 'server'], args = [], volumeMounts }] = spec.containers;
    const home = join(state, 'pods', metadata.uid);
    // All pods share the cache of compiled code, which saves CPU time at each start.
    const mounts: Record<string, string> = { '/home': join(state, 'home') };
    for (const { name, mountPath } of volumeMounts) {
      const volume = spec.volumes.find((candidate) => candidate.name === name) ?? { name };
      const claim = volume.persistentVolumeClaim?.claimName;
      const directory = claim === undefined ? join(home, name) : claimDirectory(metadata.namespace, claim);
      if (directory === null || !(await fillVolume(api, this.#pod, { volume, directory }))) return null;
      mounts[mountPath] = directory;
    }
    const env = await environmentOf(api, this.#pod, network.services.values());
    const image = imageOf(metadata.namespace, reference);
    if (env === null || image === null || this.#isEnding) return null;
    for (const directory of ['home', 'exec']) mkdirSync(join(state, directory), { recursive: true });
    this.#log(`starting ${reference} at ${this.#address}`);
    return new Container({
      image,
      namespace: metadata.namespace,
      command: [...command, ...args],
      // Pods share one network namespace, so each must listen on its own address only.
      env: { ...env, SKERRY_HOST: this.#address },
      mounts,
      root: join(home, 'root'),
      logFile: this.#logFile,
      execFile: join(state, 'exec', `${metadata.namespace}_${metadata.name}`),
    });
  }

  async #probe(container: Container): Promise<void> {
    const [{ startupProbe, readinessProbe }] = this.#pod.spec.containers;
    if (startupProbe !== undefined)
      while (container.isRunning && !(await this.#passes(startupProbe)))
        await pause(startupProbe.periodSeconds * 1_000);
    for (let isReady = false, failures = 0; container.isRunning; await pause(readinessProbe.periodSeconds * 1_000)) {
      failures = (await this.#passes(readinessProbe)) ? 0 : failures + 1;
      if (!container.isRunning || (isReady ? failures < readinessProbe.failureThreshold : failures > 0)) continue;
      isReady = !isReady;
      this.#log(isReady ? 'ready' : 'not ready');
      if (isReady) for (const pid of container.pids) prioritize(pid);
      await this.#report(isReady);
    }
  }

  #passes({ httpGet: { path, port: name, scheme }, timeoutSeconds }: Probe): Promise<boolean> {
    const port = this.#pod.spec.containers[0].ports.find((candidate) => candidate.name === name)?.containerPort;
    const signal = AbortSignal.timeout(timeoutSeconds * 1_000);
    // The kubelet does not verify certificates either.
    const options = { host: this.#address, port, path, signal, agent: false, rejectUnauthorized: false };
    return new Promise((resolve) => {
      const sent = (scheme === 'HTTPS' ? httpsGet : httpGet)(options, (response) =>
        resolve(response.resume().statusCode === 200),
      );
      sent.on('error', () => resolve(false));
    });
  }

  async #report(isReady: boolean): Promise<void> {
    const { metadata } = this.#pod;
    const ready = { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date().toISOString() };
    const status = { phase: 'Running', podIP: this.#address, podIPs: [{ ip: this.#address }], conditions: [ready] };
    // The uid makes the patch fail if another pod has taken the name.
    const patch = { metadata: { uid: metadata.uid }, status };
    await this.#context.api.send(`PATCH ${pathOf('pods', metadata)}/status`, patch, [404, 409, 422]);
  }

  #log(text: string): void {
    appendFileSync(this.#logFile, `${new Date().toISOString()} kubelet: ${text}\n`);
  }
}
