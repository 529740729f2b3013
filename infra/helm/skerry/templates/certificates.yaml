{{- include "skerry.derive" . -}}
{{- $derived := .Values.derived }}
{{- $release := .Release.Name }}
{{- $inCluster := trimPrefix (printf "%s-nodes." $release) $derived.qualifiedDomain }}
{{- if $derived.issuer }}
{{- range $i := until $derived.podsMax }}
{{- $pod := printf "%s-%d" $release $i }}
---
# A certificate names exactly one node, so each pod has its own.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $pod }}
  labels: {{- include "skerry.labels" $ | nindent 4 }}
spec:
  secretName: {{ $pod }}-tls
  issuerRef: {{- toYaml $derived.issuer | nindent 4 }}
  commonName: {{ $pod }}
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
  usages: [digital signature, server auth, client auth]
  uris:
    - spiffe://skerry/cluster/{{ $.Values.cluster }}/region/{{ $.Values.region }}/node/{{ $pod }}
  dnsNames:
    - {{ $pod }}.{{ $release }}-nodes
    - {{ $pod }}.{{ $derived.qualifiedDomain }}
    {{- with $derived.externalDomain }}
    - {{ $pod }}.{{ . }}
    {{- end }}
    - {{ $release }}
    - {{ $release }}.{{ $.Release.Namespace }}
    - {{ $release }}.{{ $inCluster }}
    - localhost
{{- end }}
{{- end }}
