# docs/operate/containers.md explains the setup. An unknown key is an error.

image: ""                      # required: the image that `make image` built, in your registry
imagePullPolicy: IfNotPresent
imagePullSecrets: []           # names of secrets

nodes: 3                       # listed in the configuration; a change restarts no node
pods: null                     # running; by default all nodes. Set it while new nodes lack a certificate
updateStrategy: RollingUpdate  # or OnDelete: an upgrade restarts no pod, and is allowed while one is down
clusterDomain: cluster.local

cluster: {}                    # further keys of the cluster section: name, replicas, repair_after, repair_rate
config: ""                     # the other sections of nyala.yaml, as text: --set-file config=FILE

access:
  enabled: true                # false runs without TLS and tokens
  tlsSecret: ""                # has ca.crt, tls.crt and tls.key; by default NAME-tls
  tokensSecret: ""             # has secret and tokens.yaml; by default NAME-tokens
  settings: {}                 # further keys of the access section, such as oidc, hosts and anonymous

resources:                     # unless config sets node.memory, it follows the memory limit
  requests: {cpu: "1", memory: 4Gi}
  limits: {memory: 4Gi}

storage:
  size: 100Gi
  className: ""                # by default the cluster's

antiAffinity: required         # required: no two pods in one topologyKey; preferred: only if possible
topologyKey: kubernetes.io/hostname
zoneSpread: preferred          # required: a pod waits rather than unbalance the zones; preferred: only if possible
racks: {}                      # by pod, such as {db-0: a}; by default the pod's label topology.kubernetes.io/zone
nodeSelector: {}
tolerations: []

serviceAccountName: ""
podAnnotations: {}
env: []                        # for ${env:NAME} in config
volumes: []                    # for further files, such as Kafka's credentials
volumeMounts: []

# The SQL gateway. Of the nodes' settings for pods, it shares only imagePullPolicy and imagePullSecrets.
sql:
  enabled: false
  image: ""                    # required: the image that `make image IMAGE_SQL=NAME:TAG` built, in your registry
  replicas: 2
  tlsSecret: ""                # has the gateway's own tls.crt and tls.key; by default NAME-sql-tls
  concurrency: 2               # statements at a time in each pod
  memoryMiB: 512               # for each statement
  resources: {}                # by default one core, and the memory that the two values above can need
  maxColdBytes: 10GiB          # that a statement may read from cold ranges; "" means no limit, which an image of 0.6.0 needs
  args: []                     # further flags of nyala sql, such as --timeout=1m
  nodeSelector: {}
  tolerations: []
  podAnnotations: {}
