{{- if .Values.autoscaling.enabled }}
{{- $scaling := .Values.autoscaling }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "skerry.labels" . | nindent 4 }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: StatefulSet, name: {{ .Release.Name }} }
  minReplicas: {{ .Values.nodes }}
  maxReplicas: {{ $scaling.maxNodes }}
  {{- /*
  Kubernetes knows one target. A pod goes when the others would stay below it, and one comes when the mean is above it by the
  tolerance: 0.4 and 75 % make the 0.7 of `skerry dev --scale`. Before 1.35 the tolerance is the cluster's, 10 %.
  */}}
  {{- $hasTolerance := semverCompare ">=1.35.0-0" .Capabilities.KubeVersion.Version }}
  metrics:
    - type: Pods
      pods:
        metric: { name: skerry_load }
        target: { type: AverageValue, averageValue: {{ ternary "400m" "600m" $hasTolerance }} }
  behavior:
    scaleUp:
      {{- if $hasTolerance }}
      tolerance: 750m
      {{- end }}
      stabilizationWindowSeconds: {{ $scaling.busySeconds }}
      # Moving partitions to a new node is load, too.
      policies: [{ type: Pods, value: 1, periodSeconds: 300 }]
    scaleDown:
      stabilizationWindowSeconds: {{ $scaling.idleSeconds }}
      # One pod has ended before the next one is drained.
      policies: [{ type: Pods, value: 1, periodSeconds: {{ include "skerry.graceSeconds" . }} }]
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-pod
  labels: {{- include "skerry.labels" . | nindent 4 }}
data:
  added-pod.mjs: | {{- .Files.Get "files/added-pod.mjs" | nindent 4 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "skerry.labels" . | nindent 4 }}
---
# A pod that is told to end asks how many there are to be.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "skerry.labels" . | nindent 4 }}
rules:
  - { apiGroups: [apps], resources: [statefulsets/scale], resourceNames: [{{ .Release.Name }}], verbs: [get] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "skerry.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ .Release.Name }} }
subjects:
  - { kind: ServiceAccount, name: {{ .Release.Name }}, namespace: {{ .Release.Namespace }} }
{{- end }}
