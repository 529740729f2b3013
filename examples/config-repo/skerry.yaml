# yaml-language-server: $schema=node_modules/skerry/manifest.schema.json

# Delete a key when its file is deleted.
prune: true

# Patterns are relative to each target. The first segment of a path is its layer: default, or a region.
schemas:
  '*/app.yaml': 'services/{service}/schema.json'
  '*/http.yaml': schemas/http.json
  '*/logging.yaml': schemas/logging.json

rollout: { stages: [1, 25%, 100%], bake: 2m }

# Entries run in order, so a change that fails in staging never reaches production.
targets:
  - prefix: staging/{service}/
    from: [common/, 'services/{service}/base/', 'services/{service}/staging/']
    rollout: { stages: [100%], bake: 30s }
  # This replaces the generated target, because orders reads only its environment, and no shared file should restart it.
  - prefix: staging/orders/
    from: services/orders/staging/
    schemas: &orders { '*/app.env': { file: services/orders/schema.json, format: dotenv } }
    rollout: { stages: [100%], bake: 30s }
  - prefix: prod/{service}/
    from: [common/, 'services/{service}/base/', 'services/{service}/prod/']
  - prefix: prod/orders/
    from: services/orders/prod/
    schemas: *orders
