{{/* Refuses options and configuration keys with which a node would not start. `./dev doc` generates files/settings.json, which has
     the type or the choices of each. */}}
{{- define "orlop.check" -}}
{{- $known := .Files.Get "files/settings.json" | fromJson }}
{{- range $key, $value := .Values.options }}
{{- $name := replace "-" "_" $key }}
{{- if not (hasKey $known.options $name) }}
{{- fail (printf "options.%s is not an option of orlopd: see docs/reference/orlopd.md" $key) }}
{{- end }}
{{- $isNumber := or (kindIs "float64" $value) (kindIs "int64" $value) }}
{{- include "orlop.checkValue" (list $known (print "options." $key) ($isNumber | ternary (toJson $value) $value) (get $known.options $name)) }}
{{- end }}
{{- include "orlop.checkConfig" (list $known "" .Values.config) }}
{{- if and (.Values.masterKeys | default dict).secretName (or .Values.options.s3_seal_keys (get .Values.options "s3-seal-keys")) }}
{{- fail "masterKeys.secretName and options.s3_seal_keys cannot be combined" }}
{{- end }}
{{- end }}

{{/* Takes the settings, the name, the value, and its type or choices. */}}
{{- define "orlop.checkValue" -}}
{{- $json := toJson (index . 2) }}
{{- $choices := dict "pattern" (printf "\"(%s)?\"" (last .)) "expected" (printf "one of %s, in quotes" (last .)) }}
{{- $type := get (first .).types (last .) | default $choices }}
{{- if and (last .) (ne $json "null") (not (regexMatch (printf "^(%s)$" $type.pattern) $json)) }}
{{- fail (printf "%s cannot be %s: expected %s" (index . 1) $json $type.expected) }}
{{- end }}
{{- end }}

{{/* Takes the settings, the prefix of a section, and the section. */}}
{{- define "orlop.checkConfig" -}}
{{- $known := first . }}
{{- $prefix := index . 1 }}
{{- range $key, $value := last . }}
{{- $path := print $prefix (lower $key) }}
{{- if contains "." $key }}
{{- fail (printf "config.%s: write each part of the key as a level of its own" $path) }}
{{- else if hasKey $known.config $path }}
{{- include "orlop.checkValue" (list $known (print "config." $path) $value (get $known.config $path)) }}
{{- else if kindIs "map" $value }}
{{- include "orlop.checkConfig" (list $known (print $path ".") $value) }}
{{- else if not (kindIs "invalid" $value) }}
{{- fail (printf "config.%s is not a configuration key: see docs/reference/configuration.md" $path) }}
{{- end }}
{{- end }}
{{- end }}
