/** The node settings that can hold a secret. The addresses of NATS servers and of a proxy may contain passwords. */
export const secretSettings = ['SKERRY_BOOTSTRAP_TOKEN', 'SKERRY_NATS_SERVERS', 'SKERRY_ISSUER_PROXY'] as const;
