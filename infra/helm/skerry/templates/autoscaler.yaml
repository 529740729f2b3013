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
  Kubernetes supports only one target. It removes a pod when the others would stay below the target, and adds one when the mean exceeds
  the target by the tolerance: 0.4 plus 75% gives the 0.7 of `skerry dev --scale`. Before 1.35, the cluster-wide tolerance of 10% applies.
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
      # Add pods slowly, because moving partitions to a new node also causes load.
      policies: [{ type: Pods, value: 1, periodSeconds: 300 }]
    scaleDown:
      stabilizationWindowSeconds: {{ $scaling.idleSeconds }}
      # Let each pod exit before the next one is drained.
      policies: [{ type: Pods, value: 1, periodSeconds: {{ add 60 $scaling.drainSeconds }} }]
{{- end }}
