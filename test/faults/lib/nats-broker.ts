export * from '../../harness/nats-broker.ts';
