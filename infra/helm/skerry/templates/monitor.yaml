{{- include "skerry.derive" . -}}
{{- $derived := .Values.derived }}
{{- if $derived.monitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "skerry.labels" . | nindent 4 }}
    {{- with $derived.monitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  # The headless Service also lists pods that are not ready. This label makes the job name "skerry".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "skerry.labels" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: admin
      scheme: {{ $derived.http }}
      interval: {{ $derived.monitor.interval | default "15s" }}
      # Keep Skerry's own node and region labels where Prometheus has target labels with those names.
      honorLabels: true
      {{- with or $derived.monitor.tokenSecret $derived.operatorSecret }}
      authorization: { type: Bearer, credentials: { name: {{ . | quote }}, key: token } }
      {{- end }}
      {{- if $derived.hasTls }}
      tlsConfig:
        # Prometheus connects to IP addresses, and every pod's certificate has the name of the client Service.
        serverName: {{ .Release.Name }}
        {{- if $derived.issuer }}
        ca: { secret: { name: {{ .Release.Name }}-0-tls, key: ca.crt } }
        {{- else }}
        ca: { secret: { name: {{ .Values.tls.secret | quote }}, key: ca.pem } }
        {{- end }}
      {{- end }}
{{- end }}
