# One region of three nodes: docker compose -f infra/containers/compose.yaml up
# On the host, clients connect to ws://127.0.0.1:7110 (or 7120, 7130), and the console is at http://n1.localhost:7112.
#
# Each node advertises its published client port, so one endpoint is enough on the host. Containers cannot reach those ports: a command
# there needs one endpoint too, but an application needs all three to fail over. Give it `environment: *endpoints`.
# Nodes relay commands through the admin addresses. NAME.localhost is the host for a browser, and the node within the project.
name: skerry

x-endpoints: &endpoints
  SKERRY_ENDPOINTS: ws://n1:7110,ws://n2:7120,ws://n3:7130

x-node: &node
  image: skerry
  build: { context: ../.., dockerfile: infra/containers/Containerfile }
  restart: unless-stopped
  stop_grace_period: 60s

x-region: &region
  <<: *endpoints
  # For a trial: the nodes have no TLS and no tokens, so their ports are published only on the host's loopback address.
  SKERRY_INSECURE: 'true'
  SKERRY_REGION: north
  SKERRY_BOOTSTRAP: n1,n2,n3
  SKERRY_PEERS: n1=ws://n1:7111,n2=ws://n2:7111,n3=ws://n3:7111

services:
  n1:
    <<: *node
    environment:
      <<: *region
      SKERRY_NODE: n1
      SKERRY_CLIENT_PORT: 7110
      SKERRY_ADMIN_PORT: 7112
      SKERRY_ADVERTISE_PEER_URL: ws://n1:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7110
      SKERRY_ADVERTISE_ADMIN_URL: http://n1.localhost:7112
    networks: { default: { aliases: [n1.localhost] } }
    ports: ['127.0.0.1:7110:7110', '127.0.0.1:7112:7112']
    volumes: ['n1:/data']
  n2:
    <<: *node
    environment:
      <<: *region
      SKERRY_NODE: n2
      SKERRY_CLIENT_PORT: 7120
      SKERRY_ADMIN_PORT: 7122
      SKERRY_ADVERTISE_PEER_URL: ws://n2:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7120
      SKERRY_ADVERTISE_ADMIN_URL: http://n2.localhost:7122
    networks: { default: { aliases: [n2.localhost] } }
    ports: ['127.0.0.1:7120:7120', '127.0.0.1:7122:7122']
    volumes: ['n2:/data']
  n3:
    <<: *node
    environment:
      <<: *region
      SKERRY_NODE: n3
      SKERRY_CLIENT_PORT: 7130
      SKERRY_ADMIN_PORT: 7132
      SKERRY_ADVERTISE_PEER_URL: ws://n3:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7130
      SKERRY_ADVERTISE_ADMIN_URL: http://n3.localhost:7132
    networks: { default: { aliases: [n3.localhost] } }
    ports: ['127.0.0.1:7130:7130', '127.0.0.1:7132:7132']
    volumes: ['n3:/data']

volumes: { n1: {}, n2: {}, n3: {} }
