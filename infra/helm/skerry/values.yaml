# Names of the cluster and of this region. Each release of the chart is one region.
cluster: skerry
region: north

# No registry has a public image, so build your own: see docs/kubernetes.md. The default name works only for an image that you have
# loaded onto the Kubernetes nodes, as `kind load` does.
image:
  repository: skerry # or your registry's, such as registry.example.com/skerry
  # Default: the chart's appVersion.
  tag: ''
  pullPolicy: IfNotPresent
# Secrets for a private registry: [{ name: registry }]
imagePullSecrets: []

# Number of voters: 1, 3, 5 or 7. New pods join when you raise it, and removed pods drain when you lower it to 3 or 5.
nodes: 3
# Initial number of partitions. It must be the same in all regions, and must not change after installation.
partitions: 1
# Replication factor: the number of nodes that store each partition. 0 means all nodes.
replication: 0

# Adds pods beyond `nodes` while skerry_load is high, and drains them when it is low. Needs replication, more partitions than
# maxNodes, and an adapter that serves skerry_load as a pod metric. See docs/kubernetes.md.
autoscaling:
  enabled: false
  maxNodes: 7
  # How long the load must stay high before a pod is added, and low before a pod is removed.
  busySeconds: 120
  idleSeconds: 600
  # Maximum time for a pod to move its partitions to other nodes on scale-down.
  drainSeconds: 600
  # The earlier name of access.operatorTokenSecret.
  tokenSecret: ''

# The other regions, each with peer addresses of some of its nodes: { south: ['wss://south-0.south-nodes.south.svc.cluster.local:7111'] }
regions: {}
# Whether this region counts for majorities and global locks. Three or five voting regions suit any cluster.
voting: true

# Whether nodes advertise POD.RELEASE-nodes.NAMESPACE.svc.CLUSTER_DOMAIN, or POD.RELEASE-nodes, which resolves only in the release's
# namespace. With null, an existing release keeps its names, and a new one gets the long names unless tls.secret lacks them.
qualifiedNames: null
clusterDomain: cluster.local

# For regions and clients in other clusters.
external:
  # Nodes advertise POD.DOMAIN. Those names must resolve and be in the certificates, and the region's own pods also use them.
  domain: ''
  # LoadBalancer or ClusterIP creates one Service for each pod, annotated for ExternalDNS. Leave it empty to route the names yourself.
  serviceType: ''
  annotations: {}

# Serve the etcd v3 API on port 7113, and the Consul API on port 7114. Both require `partitions: 1`.
etcd:
  enabled: false
consul:
  enabled: false

storage:
  size: 10Gi
  className: ''

# The chart needs both `tls` and `access`, unless you set this. Any pod in the cluster may then read, change and delete all data.
insecure: false

# Either value enables TLS on all ports. All regions of a cluster need the same CA. docs/kubernetes.md has both recipes.
tls:
  # The name of a Secret with ca.pem and, for each pod, POD.pem and POD-key.pem.
  secret: ''
  certManager:
    # Creates a Certificate for each pod. The issuer must provide ca.crt: { kind: ClusterIssuer, name: skerry }
    issuerRef: {}

# Names of Secrets, each with the key `token`.
access:
  # The first administrator token, of at least 16 characters. It enables access control.
  bootstrapTokenSecret: ''
  # A token that allows `operate`, for draining and for commands inside the pods. Default: the bootstrap token.
  operatorTokenSecret: ''

# An outbound proxy for fetching the signing keys of identity providers.
issuerProxy:
  url: '' # http://proxy.example.com:3128
  # Instead of url, for an address with a password: the name of a Secret with the key `url`.
  urlSecret: ''
  # Hosts to reach directly, as in NO_PROXY: [.svc, 10.0.0.0/8]
  bypass: []

# Reads each pod's zone from its Kubernetes node, which needs a ClusterRole. Kubernetes 1.35 provides the zone without it.
zoneFromNode: false

# How long a terminating pod keeps serving while the quorum needs it, for example during an upgrade with another pod Pending.
stopWaitSeconds: 3600

# A node divides the memory limit among its heap and its workers, and warns below 512Mi. See docs/limits.md.
resources:
  requests: { cpu: 500m, memory: 1Gi }
  limits: { memory: 2Gi }

# Passed to the pod spec unchanged. The pods also prefer to spread across zones and Kubernetes nodes.
nodeSelector: {}
tolerations: []
affinity: {}

# Adds annotations that let Prometheus discover the pods. They carry no token, so use serviceMonitor with access control.
scrape: true

# For the Prometheus Operator. Unlike the annotations, it works with TLS and access control.
serviceMonitor:
  enabled: false
  # A Secret whose `token` key holds any valid token. Default: the operator token.
  tokenSecret: ''
  interval: 15s
  # Labels that your Prometheus selects ServiceMonitors by.
  labels: {}

# Secrets to mount at /secrets/NAME, for settings that name a file, such as SKERRY_NATS_CREDENTIALS_FILE.
secrets: []
# Additional node settings, as environment variables: { SKERRY_LOG_LEVEL: debug }
env: {}
# Additional flags for every start of every node, such as --restored after restoring all volumes from snapshots.
args: []
