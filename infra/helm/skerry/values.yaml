# Names of the whole system and of this region, which is one release of the chart.
cluster: skerry
region: north

image:
  repository: skerry
  tag: '' # default: the version of the chart
  pullPolicy: IfNotPresent

# Voters: an odd number. Fixed when the region is made; skerry member add and remove change it afterwards.
nodes: 3
partitions: 1
# Nodes that hold each partition; 0: all of them.
replication: 0

# Adds pods to `nodes` while skerry_load is high, and drains them when it is low. Needs replication, more partitions than
# maxNodes, and an adapter that serves skerry_load as a metric of pods: docs/kubernetes.md.
autoscaling:
  enabled: false
  maxNodes: 7
  # For so long the load has to be high before a pod is added, and low before one is taken away.
  busySeconds: 120
  idleSeconds: 600
  # What a pod that is scaled away may take to hand over its partitions.
  drainSeconds: 600
  # Where callers need an access token: a secret with one under `token`, which may operate.
  tokenSecret: ''

# The other regions, each with peer addresses of some of its nodes: { south: [ws://skerry-0.south.example:7111] }
regions: {}

storage:
  size: 10Gi
  className: ''

# A secret with ca.pem and, for each node, NAME.pem and NAME-key.pem: all ports speak TLS then. For a release called north:
#   skerry certs create certs --cluster skerry --node north/north-0=north-0.north-nodes,north,localhost …
#   mv certs/ca-key.pem .    # it signs new certificates: keep it, and not in the cluster
#   kubectl create secret generic north-certs --from-file=certs
tls:
  secret: ''

resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

# Annotations that let Prometheus find the pods.
scrape: true

# More settings by environment variable: { SKERRY_LOG_LEVEL: debug }
env: {}
