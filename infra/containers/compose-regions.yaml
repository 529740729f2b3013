# Three linked regions of one node each: docker compose -f infra/containers/compose-regions.yaml up
# Clients connect to ws://127.0.0.1:7110, 7210 and 7310.
name: skerry-regions

x-node: &node
  image: skerry
  build: { context: ../.., dockerfile: infra/containers/Containerfile }
  restart: unless-stopped
  stop_grace_period: 60s

services:
  north:
    <<: *node
    environment:
      SKERRY_NODE: north-1
      SKERRY_REGION: north
      SKERRY_BOOTSTRAP: north-1
      SKERRY_REGIONS: south=ws://south:7111,west=ws://west:7111
      SKERRY_ADVERTISE_PEER_URL: ws://north:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7110
      SKERRY_ADVERTISE_ADMIN_URL: http://127.0.0.1:7112
    ports: ['127.0.0.1:7110:7110', '127.0.0.1:7112:7112']
    volumes: ['north:/data']
  south:
    <<: *node
    environment:
      SKERRY_NODE: south-1
      SKERRY_REGION: south
      SKERRY_BOOTSTRAP: south-1
      SKERRY_REGIONS: north=ws://north:7111,west=ws://west:7111
      SKERRY_ADVERTISE_PEER_URL: ws://south:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7210
      SKERRY_ADVERTISE_ADMIN_URL: http://127.0.0.1:7212
    ports: ['127.0.0.1:7210:7110', '127.0.0.1:7212:7112']
    volumes: ['south:/data']
  west:
    <<: *node
    environment:
      SKERRY_NODE: west-1
      SKERRY_REGION: west
      SKERRY_BOOTSTRAP: west-1
      SKERRY_REGIONS: north=ws://north:7111,south=ws://south:7111
      SKERRY_ADVERTISE_PEER_URL: ws://west:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7310
      SKERRY_ADVERTISE_ADMIN_URL: http://127.0.0.1:7312
    ports: ['127.0.0.1:7310:7110', '127.0.0.1:7312:7112']
    volumes: ['west:/data']

volumes: { north: {}, south: {}, west: {} }
