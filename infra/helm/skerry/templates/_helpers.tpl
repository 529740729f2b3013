{{- define "skerry.labels" -}}
app.kubernetes.io/name: skerry
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/*
Computes `.Values.derived`, which every template uses: the defaults of values that `helm upgrade --reuse-values`
omits if the release was first installed without them, and the facts that depend on the installed release.
*/}}
{{- define "skerry.derive" -}}
{{- if not (hasKey .Values "derived") -}}
{{- $name := .Release.Name -}}
{{- $values := .Values.AsMap -}}
{{- $sets := lookup "apps/v1" "StatefulSet" .Release.Namespace "" -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- /* The Service records the release's choices, because it outlives the StatefulSet when volumes grow. */ -}}
{{- $service := lookup "v1" "Service" .Release.Namespace (printf "%s-nodes" $name) -}}
{{- $recorded := dig "metadata" "annotations" dict $service -}}
{{- $isNew := and .Release.IsInstall (not $service) -}}

{{- $internal := printf "%s-nodes" $name -}}
{{- $qualified := printf "%s.%s.svc.%s" $internal .Release.Namespace (dig "clusterDomain" "cluster.local" $values) -}}
{{- $certificates := dict -}}
{{- with .Values.tls.secret -}}{{- $certificates = dig "data" dict (lookup "v1" "Secret" $.Release.Namespace .) -}}{{- end -}}
{{- $isQualified := dig "qualifiedNames" nil $values -}}
{{- if not (kindIs "bool" $isQualified) -}}
{{- /* `helm template` sees neither the release nor the Secret, and the certificates may have only the short names. */ -}}
{{- $isCertified := or (not .Values.tls.secret) (include "skerry.certifies" (list (get $certificates (printf "%s-0.pem" $name)) $qualified)) -}}
{{- $isQualified = or (and $isNew $isCertified) (eq (get $recorded "skerry/names") "qualified") -}}
{{- end -}}
{{- if $isQualified -}}{{- $internal = $qualified -}}{{- end -}}

{{- /*
A rollback restores the replica count of the old manifest, so a release that starts with the autoscaler omits the field. Any other
release must keep it, because removing the field scales down to one pod.
*/ -}}
{{- $isScaled := .Values.autoscaling.enabled -}}
{{- $omitsReplicas := and $isScaled $sets (or $isNew (and $live (eq (get $recorded "skerry/replicas") "autoscaler"))) -}}
{{- $podsMax := int (ternary .Values.autoscaling.maxNodes .Values.nodes $isScaled) -}}
{{- $replicas := int .Values.nodes -}}
{{- if and $isScaled $live -}}
{{- $replicas = max $replicas $live.spec.replicas -}}
{{- else if and $isScaled $service -}}
{{- range $i := until $podsMax -}}
{{- if lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $i) -}}{{- $replicas = max $replicas (add1 $i) -}}{{- end -}}
{{- end -}}
{{- end -}}

{{- $issuer := dig "tls" "certManager" "issuerRef" dict $values -}}
{{- $hasTls := not (empty (or .Values.tls.secret $issuer)) -}}
{{- $externalDomain := dig "external" "domain" "" $values -}}
{{- $bootstrapSecret := dig "access" "bootstrapTokenSecret" "" $values -}}
{{- $isInsecure := or (dig "insecure" false $values) (include "skerry.isSet" (list . "insecure")) -}}
{{- $_ := set .Values "derived" (dict
  "isInsecure" (not (empty $isInsecure))
  "live" $live
  "names" (ternary "qualified" "short" (not (empty $isQualified)))
  "internalDomain" $internal
  "qualifiedDomain" $qualified
  "externalDomain" $externalDomain
  "advertisedDomain" (or $externalDomain $internal)
  "serviceType" (dig "external" "serviceType" "" $values)
  "omitsReplicas" (not (empty $omitsReplicas))
  "replicas" $replicas
  "podsMax" $podsMax
  "permanentPods" (min 3 .Values.nodes)
  "certificates" $certificates
  "issuer" $issuer
  "hasTls" $hasTls
  "ws" (ternary "wss" "ws" $hasTls)
  "http" (ternary "https" "http" $hasTls)
  "bootstrapSecret" $bootstrapSecret
  "operatorSecret" (or (dig "access" "operatorTokenSecret" "" $values) .Values.autoscaling.tokenSecret $bootstrapSecret)
  "zoneFromNode" (dig "zoneFromNode" false $values)
  "stopWaitSeconds" (int (dig "stopWaitSeconds" 3600 $values))
  "monitor" (dig "serviceMonitor" dict $values)
) -}}
{{- end -}}
{{- end }}

{{/* Takes the context and the name of a node's flag. Not empty if `env` or `args` turns that setting on. */}}
{{- define "skerry.isSet" -}}
{{- $values := (first .).Values -}}
{{- $variable := printf "SKERRY_%s" (last . | upper | replace "-" "_") -}}
{{- if or (has (get ($values.env | default dict) $variable) (list "true" "1")) (has (printf "--%s" (last .)) ($values.args | default list)) -}}true{{- end -}}
{{- end }}

{{/* a,b,c */}}
{{- define "skerry.voters" -}}
{{- $names := list -}}
{{- range $i := until (int .Values.nodes) -}}{{- $names = append $names (printf "%s-%d" $.Release.Name $i) -}}{{- end -}}
{{- join "," $names -}}
{{- end }}

{{/* a=ws://a.nodes:7111,b=… */}}
{{- define "skerry.peers" -}}
{{- $peers := list -}}
{{- range splitList "," (include "skerry.voters" .) -}}
{{- $peers = append $peers (printf "%s=%s://%s.%s:7111" . $.Values.derived.ws . $.Values.derived.internalDomain) -}}
{{- end -}}
{{- join "," $peers -}}
{{- end }}

{{/* For commands inside a pod. These pods are never drained, and every certificate recipe has their short names. */}}
{{- define "skerry.endpoints" -}}
{{- $urls := list -}}
{{- range $i := until (int .Values.derived.permanentPods) -}}
{{- $urls = append $urls (printf "%s://%s-%d.%s-nodes:7110" $.Values.derived.ws $.Release.Name $i $.Release.Name) -}}
{{- end -}}
{{- join "," $urls -}}
{{- end }}

{{/* A JSON object with the ports of the enabled front ends, by name. */}}
{{- define "skerry.frontEnds" -}}
{{- $ports := dict -}}
{{- range $name, $port := dict "etcd" 7113 "consul" 7114 -}}
{{- if dig $name "enabled" false $.Values.AsMap -}}{{- $_ := set $ports $name $port -}}{{- end -}}
{{- end -}}
{{- toJson $ports -}}
{{- end }}

{{/* Their entries in the ports of a Service. */}}
{{- define "skerry.frontEndPorts" -}}
{{- range $name, $port := include "skerry.frontEnds" . | fromJson }}
    - { name: {{ $name }}, port: {{ $port }} }
{{- end -}}
{{- end }}

{{/* region=url|url,region=url */}}
{{- define "skerry.regions" -}}
{{- $regions := list -}}
{{- range $name, $urls := .Values.regions -}}{{- $regions = append $regions (printf "%s=%s" $name (join "|" $urls)) -}}{{- end -}}
{{- join "," $regions -}}
{{- end }}

{{/* Rejects invalid values before installation, so that no region is left half created. */}}
{{- define "skerry.check" -}}
{{- $derived := .Values.derived -}}
{{- if .Values.autoscaling.enabled -}}
{{- $most := int .Values.autoscaling.maxNodes -}}
{{- if not .Values.replication -}}{{- fail "autoscaling: with replication=0 every node stores all keys, so adding a node does not reduce the load: set replication=3" -}}{{- end -}}
{{- if lt (int .Values.nodes) (int .Values.replication) -}}{{- fail "autoscaling: scaling down would leave fewer nodes than the replication factor: raise nodes to at least replication" -}}{{- end -}}
{{- if lt $most (int .Values.nodes) -}}{{- fail "autoscaling.maxNodes is below nodes: raise it to at least nodes" -}}{{- end -}}
{{- if le (int .Values.partitions) $most -}}{{- fail (printf "autoscaling: too few partitions to spread over %d nodes: create the region with partitions=%d" $most (mul 10 $most)) -}}{{- end -}}
{{- end -}}
{{- range $name, $urls := .Values.regions -}}
{{- if eq $name $.Values.region -}}{{- fail (printf "regions: %s is the name of this region: list only the other regions" $name) -}}{{- end -}}
{{- range $urls -}}
{{- if and $derived.hasTls (hasPrefix "ws:" .) -}}{{- fail (printf "regions.%s: %s is not a TLS address, but TLS is enabled: use wss://" $name .) -}}{{- end -}}
{{- end -}}
{{- end -}}
{{- range $name, $_ := include "skerry.frontEnds" . | fromJson -}}
{{- if gt (int $.Values.partitions) 1 -}}{{- fail (printf "%s.enabled requires a region with one partition: set partitions=1" $name) -}}{{- end -}}
{{- end -}}
{{- if and .Values.tls.secret $derived.issuer -}}{{- fail "tls: set either secret or certManager.issuerRef, not both" -}}{{- end -}}
{{- if and $derived.serviceType (not $derived.externalDomain) -}}{{- fail "external.serviceType needs external.domain, the domain under which other clusters reach the pods" -}}{{- end -}}
{{- if and (eq $derived.serviceType "LoadBalancer") (not $derived.hasTls) -}}{{- fail "external.serviceType=LoadBalancer would expose the peer port without authentication: enable TLS first" -}}{{- end -}}
{{- include "skerry.checkExposure" . -}}
{{- include "skerry.checkCertificates" . -}}
{{- include "skerry.checkUpgrade" . -}}
{{- end }}

{{/* Repeats the node's own check, so that an upgrade fails before it replaces a pod. */}}
{{- define "skerry.checkExposure" -}}
{{- $derived := .Values.derived -}}
{{- $env := .Values.env | default dict -}}
{{- $isSecure := include "skerry.isSet" (list . "secure") -}}
{{- $accept := "To let any pod in the cluster read, change and delete all data, set insecure=true" -}}
{{- if $derived.isInsecure -}}
{{- if $isSecure -}}{{- fail "insecure cannot be combined with the setting secure: remove one of them" -}}{{- end -}}
{{- else if not (or $derived.hasTls (include "skerry.isSet" (list . "tls-proxy"))) -}}
{{- fail (printf "the nodes need TLS and access control: set tls.secret or tls.certManager.issuerRef, and access.bootstrapTokenSecret (see docs/kubernetes.md). %s" $accept) -}}
{{- else if not (or $derived.operatorSecret $isSecure (get $env "SKERRY_BOOTSTRAP_TOKEN") (get $env "SKERRY_BOOTSTRAP_TOKEN_FILE")) -}}
{{- fail (printf "the nodes need access control: set access.bootstrapTokenSecret, or access.operatorTokenSecret if the cluster has access rules. %s" $accept) -}}
{{- end -}}
{{- end }}

{{- define "skerry.checkCertificates" -}}
{{- $derived := .Values.derived -}}
{{- $domains := compact (list (ternary $derived.qualifiedDomain "" (eq $derived.names "qualified")) $derived.externalDomain) -}}
{{- if $derived.certificates -}}
{{- range $pod := splitList "," (include "skerry.voters" .) -}}
{{- $file := get $derived.certificates (printf "%s.pem" $pod) -}}
{{- if not $file -}}{{- fail (printf "tls.secret: the Secret %s has no %s.pem: add a certificate for each pod first" $.Values.tls.secret $pod) -}}{{- end -}}
{{- range $domains -}}
{{- if not (include "skerry.certifies" (list $file .)) -}}{{- fail (printf "tls.secret: %s.pem in the Secret %s lacks the name %s.%s: issue it again with that name first" $pod $.Values.tls.secret $pod .) -}}{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Takes a PEM file from a Secret, and a domain. Not empty if the certificate has a name in that domain, which DER stores as plain text. */}}
{{- define "skerry.certifies" -}}
{{- $pem := first . | b64dec | regexFind "BEGIN CERTIFICATE-----[^-]+" | trimPrefix "BEGIN CERTIFICATE-----" -}}
{{- if contains (printf ".%s" (last .)) (nospace $pem | b64dec) -}}true{{- end -}}
{{- end }}

{{- define "skerry.checkUpgrade" -}}
{{- with .Values.derived.live -}}
{{- $before := dict -}}
{{- range (first .spec.template.spec.containers).env -}}{{- $_ := set $before .name (.value | default "") -}}{{- end -}}
{{- $nodesBefore := len (splitList "," (get $before "SKERRY_BOOTSTRAP")) -}}
{{- if lt (int $.Values.nodes) $nodesBefore -}}
{{- if lt (int $.Values.nodes) (int (max 3 $.Values.replication)) -}}{{- fail (printf "nodes: cannot lower from %d to %d: the chart never drains the first three pods, nor below the replication factor" $nodesBefore (int $.Values.nodes)) -}}{{- end -}}
{{- end -}}
{{- $size := (first .spec.volumeClaimTemplates).spec.resources.requests.storage -}}
{{- if ne (include "skerry.bytes" $size) (include "skerry.bytes" $.Values.storage.size) -}}{{- fail (printf "storage.size: Kubernetes cannot change it from %s in an existing StatefulSet: follow \"Grow the volumes\" in docs/kubernetes.md" $size) -}}{{- end -}}
{{- end -}}
{{- end }}

{{/* The API server rewrites quantities, for example 1.5Gi as 1536Mi, so they are compared by value. */}}
{{- define "skerry.bytes" -}}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 -}}
{{- mulf (regexFind "^[0-9.]+" .) (get $units (regexFind "[A-Za-z]*$" .)) | printf "%.0f" -}}
{{- end }}
