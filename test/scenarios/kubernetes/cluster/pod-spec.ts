import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { apiAddress, decoded, pathOf, type Api, type ApiObject, type Secret } from './api.ts';
import type { Service } from './network.ts';

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string; readonly scheme: string };
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
}

interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { fieldRef?: { fieldPath: string }; secretKeyRef?: { name: string; key: string } };
}

interface FileSource {
  readonly name?: string;
  readonly secretName?: string;
  readonly items?: readonly { key: string; path: string }[];
}

interface Projection {
  readonly secret?: FileSource;
  readonly configMap?: FileSource;
  readonly serviceAccountToken?: { readonly path: string };
}

export interface Volume extends Projection {
  readonly name: string;
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly projected?: { readonly sources: readonly Projection[] };
}

export interface Pod extends ApiObject {
  readonly spec: {
    readonly nodeName?: string;
    readonly serviceAccountName: string;
    readonly enableServiceLinks: boolean;
    readonly volumes: readonly Volume[];
    readonly containers: readonly [
      {
        readonly image: string;
        readonly command?: readonly string[];
        readonly args?: readonly string[];
        readonly env: readonly Variable[];
        readonly ports: readonly { name: string; containerPort: number }[];
        readonly volumeMounts: readonly { name: string; mountPath: string }[];
        readonly startupProbe?: Probe;
        readonly readinessProbe: Probe;
      },
    ];
  };
  readonly status: { readonly podIP?: string; readonly conditions?: readonly { type: string; status: string }[] };
}

export function isReady({ metadata, status }: Pod): boolean {
  const condition = status.conditions?.find(({ type }) => type === 'Ready');
  return metadata.deletionTimestamp === undefined && condition?.status === 'True';
}

/** The container's environment; null while a Secret is missing. */
export async function environmentOf(
  api: Api,
  pod: Pod,
  services: Iterable<Service>,
): Promise<Record<string, string> | null> {
  const { metadata, spec } = pod;
  const env: Record<string, string> = { KUBERNETES_SERVICE_HOST: apiAddress, KUBERNETES_SERVICE_PORT: '443' };
  for (const {
    metadata: service,
    spec: { clusterIP, ports },
  } of spec.enableServiceLinks ? services : []) {
    if (service.namespace !== metadata.namespace || clusterIP === 'None') continue;
    env[`${service.name.toUpperCase().replaceAll('-', '_')}_PORT`] = `tcp://${clusterIP}:${ports[0]?.port}`;
  }
  for (const { name, value = '', valueFrom: { fieldRef, secretKeyRef } = {} } of spec.containers[0].env) {
    if (secretKeyRef !== undefined) {
      const secret = await api.get<Secret>(pathOf('secrets', { ...metadata, name: secretKeyRef.name }));
      if (secret?.data?.[secretKeyRef.key] === undefined) return null;
      env[name] = decoded(secret, secretKeyRef.key);
    } else if (fieldRef !== undefined) env[name] = fieldOf(pod, fieldRef.fieldPath);
    else env[name] = value.replaceAll(/\$\((\w+)\)/g, (reference, other: string) => env[other] ?? reference);
  }
  return env;
}

function fieldOf({ metadata, spec }: Pod, path: string): string {
  if (path === 'metadata.name') return metadata.name;
  if (path === 'spec.nodeName') return spec.nodeName ?? '';
  const [, label] = /^metadata\.labels\['(.+)'\]$/.exec(path) ?? [];
  if (label === undefined) throw new Error(`the test bed does not support the field ${path}`);
  return metadata.labels?.[label] ?? '';
}

/** Writes the files of a volume that is not a claim. False while a Secret or ConfigMap is missing. */
export async function fillVolume(
  api: Api,
  { metadata, spec }: Pod,
  { volume, directory }: { volume: Volume; directory: string },
): Promise<boolean> {
  mkdirSync(directory, { recursive: true });
  for (const { secret, configMap, serviceAccountToken } of volume.projected?.sources ?? [volume]) {
    if (serviceAccountToken !== undefined) {
      const account = pathOf('serviceaccounts', { ...metadata, name: spec.serviceAccountName });
      const granted = await api.send<{ status: { token: string } }>(`POST ${account}/token`, { spec: {} }, [404]);
      if (granted === null) return false;
      writeFileSync(join(directory, serviceAccountToken.path), granted.status.token);
    }
    const source = secret ?? configMap;
    if (source === undefined) continue;
    const name = source.secretName ?? source.name ?? '';
    const object = await api.get<Secret>(pathOf(secret ? 'secrets' : 'configmaps', { ...metadata, name }));
    if (object === null) return false;
    for (const { key, path } of source.items ??
      Object.keys(object.data ?? {}).map((each) => ({ key: each, path: each }))) {
      const content = object.data?.[key];
      if (content === undefined) return false;
      writeFileSync(join(directory, path), content, secret ? 'base64' : 'utf8');
    }
  }
  return true;
}
