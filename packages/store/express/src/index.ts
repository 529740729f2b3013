export type { StoreClient, StoreOptions } from './keyspace.ts';
export { rateLimitStore, type RateLimitHits, type RateLimitStore } from './rate-limit-store.ts';
export { sessionStore, type SessionStoreOptions, type SessionStorePromises } from './session-store.ts';
