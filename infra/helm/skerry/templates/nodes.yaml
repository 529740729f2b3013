{{- include "skerry.derive" . -}}
{{- include "skerry.check" . -}}
{{- $derived := .Values.derived -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "skerry.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name }}-nodes
  {{- if not $derived.omitsReplicas }}
  replicas: {{ $derived.replicas }}
  {{- end }}
  # The first start needs all voters running together. Updates still proceed one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "skerry.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "skerry.labels" . | nindent 8 }}
      {{- if .Values.scrape }}
      annotations:
        prometheus.io/scrape: 'true'
        prometheus.io/port: '7112'
        prometheus.io/scheme: {{ $derived.http }}
      {{- end }}
    spec:
      # On SIGTERM, the node drains if it was scaled down, waits until the quorum can spare it, and transfers leadership.
      terminationGracePeriodSeconds: {{ add 60 .Values.autoscaling.drainSeconds $derived.stopWaitSeconds }}
      serviceAccountName: {{ .Release.Name }}
      # A Service named skerry-client would otherwise set SKERRY_CLIENT_PORT.
      enableServiceLinks: false
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      {{- range $name := list "imagePullSecrets" "nodeSelector" "tolerations" "affinity" }}
      {{- with index $.Values $name }}
      {{ $name }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "skerry.labels" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: skerry
          image: '{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}'
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [sh, /pod/start.sh]
          {{- with .Values.args }}
          args: {{ toJson . }}
          {{- end }}
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
          env:
            - name: SKERRY_NODE
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: SKERRY_CLUSTER, value: {{ .Values.cluster | quote }} }
            - { name: SKERRY_REGION, value: {{ .Values.region | quote }} }
            - { name: SKERRY_PARTITIONS, value: {{ .Values.partitions | quote }} }
            {{- if .Values.replication }}
            - { name: SKERRY_REPLICATION, value: {{ .Values.replication | quote }} }
            {{- end }}
            - { name: SKERRY_BOOTSTRAP, value: {{ include "skerry.voters" . | quote }} }
            - { name: SKERRY_PEERS, value: {{ include "skerry.peers" . | quote }} }
            {{- if .Values.regions }}
            - { name: SKERRY_REGIONS, value: {{ include "skerry.regions" . | quote }} }
            {{- end }}
            {{- if eq (toString .Values.voting) "false" }}
            - { name: SKERRY_VOTING, value: 'false' }
            {{- end }}
            - { name: SKERRY_HOST, value: 0.0.0.0 }
            - { name: SKERRY_DATA_FOLDER, value: /data/node }
            - { name: SKERRY_ADVERTISE_CLIENT_URL, value: '{{ $derived.ws }}://$(SKERRY_NODE).{{ $derived.advertisedDomain }}:7110' }
            - { name: SKERRY_ADVERTISE_PEER_URL, value: '{{ $derived.ws }}://$(SKERRY_NODE).{{ $derived.advertisedDomain }}:7111' }
            - { name: SKERRY_ADVERTISE_ADMIN_URL, value: '{{ $derived.http }}://$(SKERRY_NODE).{{ $derived.advertisedDomain }}:7112' }
            {{- range $name, $port := include "skerry.frontEnds" . | fromJson }}
            - { name: SKERRY_{{ upper $name }}_PORT, value: {{ $port | quote }} }
            {{- end }}
            {{- if $derived.hasTls }}
            - { name: SKERRY_TLS_CA, value: '/tls/{{ if $derived.issuer }}$(SKERRY_NODE)-{{ end }}ca.pem' }
            - { name: SKERRY_TLS_CERT, value: /tls/$(SKERRY_NODE).pem }
            - { name: SKERRY_TLS_KEY, value: /tls/$(SKERRY_NODE)-key.pem }
            {{- end }}
            - { name: POD_ACCOUNT_FOLDER, value: /var/run/secrets/kubernetes.io/serviceaccount }
            - { name: POD_SCALE_PATH, value: /apis/apps/v1/namespaces/{{ .Release.Namespace }}/statefulsets/{{ .Release.Name }}/scale }
            - { name: POD_DRAIN_SECONDS, value: {{ .Values.autoscaling.drainSeconds | quote }} }
            - { name: POD_PERMANENT_COUNT, value: {{ $derived.permanentPods | quote }} }
            - { name: POD_PID_FILE, value: /tmp/skerry.pid }
            {{- if $derived.zoneFromNode }}
            - { name: POD_NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
            {{- end }}
            {{- /* `env` overrides these. Kubernetes 1.35 copies the zone label from the node to the pod. */}}
            {{- $defaults := dict
              "SKERRY_ENDPOINTS" (dict "value" (include "skerry.endpoints" .))
              "SKERRY_ZONE" (dict "valueFrom" (dict "fieldRef" (dict "fieldPath" "metadata.labels['topology.kubernetes.io/zone']"))) }}
            {{- $_ := set $defaults "SKERRY_AUTO_JOIN" (dict "value" "true") }}
            {{- $_ := set $defaults "SKERRY_STOP_WAIT_MS_MAX" (dict "value" (toString (mul 1000 $derived.stopWaitSeconds))) }}
            {{- /* These are variables, because an image of the previous release ignores an unknown one, but rejects an unknown flag. */}}
            {{- if $derived.isInsecure }}
            {{- $_ := set $defaults "SKERRY_INSECURE" (dict "value" "true") }}
            {{- else if $derived.hasTls }}
            {{- $_ := set $defaults "SKERRY_SECURE" (dict "value" "true") }}
            {{- end }}
            {{- range $name, $secret := dict "SKERRY_BOOTSTRAP_TOKEN" $derived.bootstrapSecret "SKERRY_ACCESS_TOKEN" $derived.operatorSecret }}
            {{- if $secret }}{{ $_ := set $defaults $name (dict "valueFrom" (dict "secretKeyRef" (dict "name" $secret "key" "token"))) }}{{ end }}
            {{- end }}
            {{- with .Values.issuerProxy }}
            {{- if and .url .urlSecret }}{{ fail "set only one of issuerProxy.url and issuerProxy.urlSecret" }}{{ end }}
            {{- if .url }}{{ $_ := set $defaults "SKERRY_ISSUER_PROXY" (dict "value" .url) }}{{ end }}
            {{- if .urlSecret }}{{ $_ := set $defaults "SKERRY_ISSUER_PROXY" (dict "valueFrom" (dict "secretKeyRef" (dict "name" .urlSecret "key" "url"))) }}{{ end }}
            {{- if .bypass }}{{ $_ := set $defaults "SKERRY_ISSUER_PROXY_BYPASS" (dict "value" (join "," .bypass)) }}{{ end }}
            {{- end }}
            {{- range $name, $source := $defaults }}
            {{- if not (hasKey ($.Values.env | default dict) $name) }}
            - {{ toJson (set $source "name" $name) }}
            {{- end }}
            {{- end }}
            {{- range $name, $value := .Values.env }}
            - { name: {{ $name }}, value: {{ $value | quote }} }
            {{- end }}
          ports:
            - { name: clients, containerPort: 7110 }
            - { name: nodes, containerPort: 7111 }
            - { name: admin, containerPort: 7112 }
            {{- range $name, $port := include "skerry.frontEnds" . | fromJson }}
            - { name: {{ $name }}, containerPort: {{ $port }} }
            {{- end }}
          # Replaying a large journal from a slow disk can take minutes.
          startupProbe:
            httpGet: { path: /livez, port: admin, scheme: {{ upper $derived.http }} }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 900
            terminationGracePeriodSeconds: 30
          # Liveness does not need a quorum: restarting a node does not help when its peers are down.
          livenessProbe:
            httpGet: { path: /livez, port: admin, scheme: {{ upper $derived.http }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          # A pod becomes ready when the region can spare another one, and stays ready without a quorum, for local reads.
          readinessProbe:
            httpGet: { path: '/readyz?mode=rolling', port: admin, scheme: {{ upper $derived.http }} }
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: pod, mountPath: /pod, readOnly: true }
            {{- if $derived.hasTls }}
            - { name: tls, mountPath: /tls, readOnly: true }
            {{- end }}
            {{- range $i, $name := .Values.secrets }}
            - { name: secret-{{ $i }}, mountPath: /secrets/{{ $name }}, readOnly: true }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        - { name: pod, configMap: { name: {{ .Release.Name }}-pod } }
        {{- range $i, $name := .Values.secrets }}
        - { name: secret-{{ $i }}, secret: { secretName: {{ $name | quote }}, defaultMode: 0440 } }
        {{- end }}
        {{- if .Values.tls.secret }}
        - name: tls
          secret: { secretName: {{ .Values.tls.secret }}, defaultMode: 0440 }
        {{- else if $derived.issuer }}
        - name: tls
          projected:
            defaultMode: 0440
            sources:
              {{- range $i := until $derived.podsMax }}
              {{- $pod := printf "%s-%d" $.Release.Name $i }}
              - secret:
                  name: {{ $pod }}-tls
                  items:
                    - { key: ca.crt, path: {{ $pod }}-ca.pem }
                    - { key: tls.crt, path: {{ $pod }}.pem }
                    - { key: tls.key, path: {{ $pod }}-key.pem }
              {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.storage.size }} } }
