import type { Session, Target } from './session.ts';

/** Loads only the target's client library, so that the others add nothing to the generator's heap. */
export async function openSession(target: Target): Promise<Session> {
  switch (target.client) {
    case 'skerry':
      return (await import('./skerry.ts')).skerrySession(target);
    case 'etcd':
      return (await import('./etcd.ts')).etcdSession(target.endpoints);
    case 'nats':
      return (await import('./nats.ts')).natsSession(target.endpoints);
    case 'redis':
      return (await import('./redis.ts')).redisSession(target.endpoints);
  }
}
