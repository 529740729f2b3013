{{- include "skerry.derive" . -}}
{{- $derived := .Values.derived -}}
# Routes clients and HTTP to any node that serves local reads, even without a quorum.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "skerry.labels" . | nindent 4 }}
spec:
  selector: {{- include "skerry.labels" . | nindent 4 }}
  ports:
    - { name: clients, port: 7110 }
    {{- include "skerry.frontEndPorts" . }}
---
# Gives each node a DNS name. Nodes must resolve each other before they are ready, or they could never form a quorum.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels:
    {{- include "skerry.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
  annotations:
    skerry/names: {{ $derived.names }}
    skerry/replicas: {{ ternary "autoscaler" "chart" $derived.omitsReplicas }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "skerry.labels" . | nindent 4 }}
  ports:
    - { name: clients, port: 7110 }
    - { name: nodes, port: 7111 }
    - { name: admin, port: 7112 }
    {{- include "skerry.frontEndPorts" $ }}
{{- if $derived.serviceType }}
{{- range $i := until $derived.podsMax }}
{{- $pod := printf "%s-%d" $.Release.Name $i }}
---
# Makes one pod reachable at its external name, also before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}
  labels: {{- include "skerry.labels" $ | nindent 4 }}
  annotations:
    external-dns.alpha.kubernetes.io/hostname: {{ $pod }}.{{ $derived.externalDomain }}
    {{- with $.Values.external.annotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  type: {{ $derived.serviceType }}
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - { name: clients, port: 7110 }
    - { name: nodes, port: 7111 }
    - { name: admin, port: 7112 }
    {{- include "skerry.frontEndPorts" $ }}
{{- end }}
{{- end }}
