packages:
  - packages/*/*
  - infra/generate
  - infra/pack
  - test
  - test/bench

# Every version is exact. A comment gives the reason for each that is not the newest.
catalog:
  '@automerge/automerge': 3.6.0
  '@nats-io/jetstream': 3.5.0
  '@nats-io/kv': 3.4.0
  # It declares that it needs Node.js 22, but the tests of NATS links pass on 20.
  '@nats-io/transport-node': 3.5.0
  '@noble/hashes': 2.5.1
  '@openfeature/flagd-provider': 0.16.1
  '@openfeature/server-sdk': 1.23.0
  '@peculiar/x509': 3.2.0
  '@types/express': 5.0.6
  '@types/express-session': 1.19.0
  '@types/negotiator': 0.6.5
  # The types are those of the oldest supported Node.js.
  '@types/node': 20.19.43
  '@types/oidc-provider': 9.16.1
  '@types/ws': 8.18.2
  # Both packages of Zag need the same version, and this is the newest that both have.
  '@zag-js/preact': 1.44.0
  '@zag-js/tree-view': 1.44.0
  age-encryption: 0.3.1
  ajv: 8.21.0
  ajv-draft-04: 1.0.0
  axe-core: 4.14.2
  # 15 needs Node.js 22.
  commander: 14.0.3
  consul: 2.0.1
  diff: 10.0.1
  etcd3: 1.1.2
  express: 5.3.0
  express-rate-limit: 8.7.6
  # Tests run the oldest versions that @skerry/express supports.
  express-rate-limit-7.0: npm:express-rate-limit@7.0.0
  express-session: 1.19.0
  express-session-1.17: npm:express-session@1.17.0
  # 5 needs Node.js 22.
  fast-check: 4.10.2
  fastify: 5.12.10
  # 1.6.0 crashes Node.js 20 when it is loaded.
  fs-native-extensions: 1.5.1
  github-slugger: 2.0.0
  # Tests run this older client on purpose.
  grpc-js-1.13: npm:@grpc/grpc-js@1.13.7
  https-proxy-agent: 9.1.2
  ignore: 7.0.21
  ioredis: 6.2.0
  jose: 6.3.3
  lmdb: 3.5.12
  lossless-json: 4.3.4
  lru-cache: 11.6.12
  markdown-it: 15.3.0
  msgpackr: 2.1.6
  negotiator: 1.1.0
  oidc-provider: 9.17.0
  openid-client: 6.9.1
  oxfmt: 0.86.0
  oxlint: 1.101.0
  oxlint-tsgolint: 7.1.2003
  p-limit: 7.3.3
  passport: 0.7.0
  pino: 10.4.0
  playwright-core: 1.66.1
  preact: 11.3.0
  prom-client: 15.1.3
  protobufjs: 8.8.1
  re2js: 2.14.0
  reflect-metadata: 0.2.2
  rolldown: 1.6.0
  smol-toml: 1.9.1
  typescript: 7.1.2
  uplot: 1.6.32
  vite: 8.4.6
  # 5 needs Node.js 22.
  vitest: 4.1.12
  ws: 8.23.4
  yaml: 2.9.1
  zod: 4.7.4

# The benchmark's client of NATS KV would bring a second copy of nats.js.
overrides:
  '@nats-io/kv>@nats-io/jetstream': 3.5.0
  '@nats-io/kv>@nats-io/nats-core': 3.5.0

ignoredBuiltDependencies:
  - lmdb
  - msgpackr-extract
  - protobufjs

publicHoistPattern:
  - '@skerry/*'
  - '@types/*'
  - typescript
  - vitest
  - fast-check
  - oxfmt
  - oxlint
  - oxlint-tsgolint
