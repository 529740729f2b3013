# One region of three nodes: docker compose -f infra/containers/compose.yaml up
# Clients connect to ws://127.0.0.1:7110 (and 7120, 7130); the console is at http://127.0.0.1:7112.
name: skerry

x-node: &node
  image: skerry
  build: { context: ../.., dockerfile: infra/containers/Containerfile }
  restart: unless-stopped
  stop_grace_period: 60s

x-region: &region
  SKERRY_REGION: north
  SKERRY_BOOTSTRAP: n1,n2,n3
  SKERRY_PEERS: n1=ws://n1:7111,n2=ws://n2:7111,n3=ws://n3:7111

services:
  n1:
    <<: *node
    environment:
      <<: *region
      SKERRY_NODE: n1
      SKERRY_ADVERTISE_PEER_URL: ws://n1:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7110
      SKERRY_ADVERTISE_ADMIN_URL: http://127.0.0.1:7112
    ports: ['127.0.0.1:7110:7110', '127.0.0.1:7112:7112']
    volumes: ['n1:/data']
  n2:
    <<: *node
    environment:
      <<: *region
      SKERRY_NODE: n2
      SKERRY_ADVERTISE_PEER_URL: ws://n2:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7120
      SKERRY_ADVERTISE_ADMIN_URL: http://127.0.0.1:7122
    ports: ['127.0.0.1:7120:7110', '127.0.0.1:7122:7112']
    volumes: ['n2:/data']
  n3:
    <<: *node
    environment:
      <<: *region
      SKERRY_NODE: n3
      SKERRY_ADVERTISE_PEER_URL: ws://n3:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7130
      SKERRY_ADVERTISE_ADMIN_URL: http://127.0.0.1:7132
    ports: ['127.0.0.1:7130:7110', '127.0.0.1:7132:7112']
    volumes: ['n3:/data']

volumes: { n1: {}, n2: {}, n3: {} }
