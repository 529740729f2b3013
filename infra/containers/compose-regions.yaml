# Three linked regions of one node each: docker compose -f infra/containers/compose-regions.yaml up
# On the host, clients connect to ws://127.0.0.1:7110, 7210 or 7310, and the console is at http://north.localhost:7112.
#
# Each node advertises its published client port, so one endpoint is enough on the host. Containers cannot reach those ports: a command
# there needs one endpoint too, but an application needs all three to fail over. Give it `environment: *endpoints`.
# Nodes relay commands through the admin addresses. NAME.localhost is the host for a browser, and the node within the project.
name: skerry-regions

x-endpoints: &endpoints
  SKERRY_ENDPOINTS: ws://north:7110,ws://south:7210,ws://west:7310

# For a trial: the nodes have no TLS and no tokens, so their ports are published only on the host's loopback address.
x-trial: &trial
  <<: *endpoints
  SKERRY_INSECURE: 'true'

x-node: &node
  image: skerry
  build: { context: ../.., dockerfile: infra/containers/Containerfile }
  restart: unless-stopped
  stop_grace_period: 60s

services:
  north:
    <<: *node
    environment:
      <<: *trial
      SKERRY_HOME: north
      SKERRY_NODE: north-1
      SKERRY_REGION: north
      SKERRY_BOOTSTRAP: north-1
      SKERRY_REGIONS: south=ws://south:7111,west=ws://west:7111
      SKERRY_CLIENT_PORT: 7110
      SKERRY_ADMIN_PORT: 7112
      SKERRY_ADVERTISE_PEER_URL: ws://north:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7110
      SKERRY_ADVERTISE_ADMIN_URL: http://north.localhost:7112
    networks: { default: { aliases: [north.localhost] } }
    ports: ['127.0.0.1:7110:7110', '127.0.0.1:7112:7112']
    volumes: ['north:/data']
  south:
    <<: *node
    environment:
      <<: *trial
      SKERRY_HOME: south
      SKERRY_NODE: south-1
      SKERRY_REGION: south
      SKERRY_BOOTSTRAP: south-1
      SKERRY_REGIONS: north=ws://north:7111,west=ws://west:7111
      SKERRY_CLIENT_PORT: 7210
      SKERRY_ADMIN_PORT: 7212
      SKERRY_ADVERTISE_PEER_URL: ws://south:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7210
      SKERRY_ADVERTISE_ADMIN_URL: http://south.localhost:7212
    networks: { default: { aliases: [south.localhost] } }
    ports: ['127.0.0.1:7210:7210', '127.0.0.1:7212:7212']
    volumes: ['south:/data']
  west:
    <<: *node
    environment:
      <<: *trial
      SKERRY_HOME: west
      SKERRY_NODE: west-1
      SKERRY_REGION: west
      SKERRY_BOOTSTRAP: west-1
      SKERRY_REGIONS: north=ws://north:7111,south=ws://south:7111
      SKERRY_CLIENT_PORT: 7310
      SKERRY_ADMIN_PORT: 7312
      SKERRY_ADVERTISE_PEER_URL: ws://west:7111
      SKERRY_ADVERTISE_CLIENT_URL: ws://127.0.0.1:7310
      SKERRY_ADVERTISE_ADMIN_URL: http://west.localhost:7312
    networks: { default: { aliases: [west.localhost] } }
    ports: ['127.0.0.1:7310:7310', '127.0.0.1:7312:7312']
    volumes: ['west:/data']

volumes: { north: {}, south: {}, west: {} }
