packages:
  - packages/*/*
  - infra/generate
  - infra/pack
  - test
  - test/bench

catalog:
  '@automerge/automerge': ^3.5.0
  '@nats-io/jetstream': ^3.4.0
  '@nats-io/transport-node': ^3.4.0
  '@noble/hashes': ^2.0.1
  '@openfeature/flagd-provider': 0.16.1
  '@openfeature/server-sdk': 1.23.0
  '@peculiar/x509': ^3.1.0
  '@types/express': ^5.0.0
  '@types/express-session': ^1.18.0
  '@types/node': ^20.9.5
  '@types/oidc-provider': ^9.5.0
  '@types/ws': ^8.18.2
  '@zag-js/preact': ~1.44.0
  '@zag-js/tree-view': ~1.44.0
  age-encryption: ^0.3.1
  ajv: ^8.20.0
  ajv-draft-04: ^1.0.0
  axe-core: ^4.14.1
  commander: ^14.0.3
  consul: 2.0.1
  diff: ^9.0.0
  etcd3: 1.1.2
  express: ^5.3.0
  express-rate-limit: ^8.7.6
  express-session: ^1.19.0
  fast-check: ^4.10.2
  fastify: ^5.12.8
  # 1.6.0 crashes Node.js 20 when it is loaded. package.json has the same exact version.
  fs-native-extensions: 1.5.1
  github-slugger: ^2.0.0
  grpc-js-1.13: npm:@grpc/grpc-js@1.13.7
  https-proxy-agent: ^9.1.1
  ignore: ^7.0.5
  jose: ^6.3.1
  lmdb: ^3.5.6
  lossless-json: ^4.3.3
  markdown-it: ^15.0.3
  msgpackr: ^2.1.3
  oidc-provider: ^9.16.1
  openid-client: ^6.9.1
  oxfmt: ^0.79.0
  oxlint: ^1.94.0
  oxlint-tsgolint: ^7.0.2007
  pino: ^10.4.0
  playwright-core: ^1.64.1
  preact: ^11.2.0
  prom-client: ^15.1.3
  protobufjs: ^8.8.1
  reflect-metadata: ^0.2.2
  rolldown: ^1.2.19
  smol-toml: ^1.9.1
  typescript: ~7.0.2
  uplot: ^1.6.32
  vite: ^8.3.8
  vitest: ~4.1.12
  ws: ^8.23.0
  yaml: ^2.9.1
  zod: ^4.6.7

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
