{{- if not (or .Values.tls.existingSecret .Values.tls.certManager.enabled) }}
{{- range $side, $certificates := include "moat.certificates" . | fromJson }}
{{- $caName := print (include "moat.name" $) "-" $side "-ca" }}
{{- $ca := genCAWithKey $caName 3653 (genPrivateKey "ecdsa") }}
{{- with (lookup "v1" "Secret" $.Release.Namespace $caName).data }}
  {{- $ca = buildCustomCert (get . "tls.crt") (get . "tls.key") }}
{{- end }}
---
# Like the volumes, the CA outlives the release, so that clients still work after a reinstallation.
apiVersion: v1
kind: Secret
{{ include "moat.metadata" (dict "root" $ "name" $caName "annotations" (dict "helm.sh/resource-policy" "keep")) }}
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
{{- range $secret, $request := $certificates }}
{{- $digest := list $ca.Cert $request | toJson | sha256sum }}
{{- $old := lookup "v1" "Secret" $.Release.Namespace $secret }}
---
apiVersion: v1
kind: Secret
{{ include "moat.metadata" (dict "root" $ "name" $secret "annotations" (dict "moat/request" $digest)) }}
type: kubernetes.io/tls
data:
  ca.crt: {{ b64enc $ca.Cert }}
  {{- if eq $digest (dig "metadata" "annotations" "moat/request" "" $old) }}
  tls.crt: {{ get $old.data "tls.crt" }}
  tls.key: {{ get $old.data "tls.key" }}
  {{- else }}
  {{- $new := genSignedCertWithKey .commonName (.ipAddresses | default list) (.dnsNames | default list) 3653 $ca (genPrivateKey "ecdsa") }}
  tls.crt: {{ b64enc $new.Cert }}
  tls.key: {{ b64enc $new.Key }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
