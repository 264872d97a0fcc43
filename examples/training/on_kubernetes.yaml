# A Job that trains on two pods, and resumes after an eviction. Its service account is its only credential.
# docs/deploy/kubernetes.md#a-training-job has the commands that prepare and start it.
apiVersion: v1
kind: ServiceAccount
metadata: {name: trainer, namespace: ml}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: ml-pictures}
spec:
  accessModes: [ReadOnlyMany]
  capacity: {storage: 1Gi}
  claimRef: {name: pictures, namespace: ml}
  csi: {driver: csi.orlop, volumeHandle: ml-pictures, volumeAttributes: {bucket: pictures}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: pictures, namespace: ml}
spec:
  accessModes: [ReadOnlyMany]
  resources: {requests: {storage: 1Gi}}
  storageClassName: ""
  volumeName: ml-pictures
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: ml-checkpoints}
spec:
  accessModes: [ReadWriteMany]
  capacity: {storage: 1Gi}
  claimRef: {name: checkpoints, namespace: ml}
  csi: {driver: csi.orlop, volumeHandle: ml-checkpoints, volumeAttributes: {bucket: runs, prefix: train}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: checkpoints, namespace: ml}
spec:
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 1Gi}}
  storageClassName: ""
  volumeName: ml-checkpoints
---
# It gives the first pod the name train-0.train.
apiVersion: v1
kind: Service
metadata: {name: train, namespace: ml}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {batch.kubernetes.io/job-name: train}
---
apiVersion: batch/v1
kind: Job
metadata: {name: train, namespace: ml}
spec:
  completionMode: Indexed
  completions: 2
  parallelism: 2
  # If one pod is evicted, the other fails, and both are replaced. Only that failure counts.
  backoffLimit: 20
  podFailurePolicy:
    rules:
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
  template:
    spec:
      serviceAccountName: trainer
      automountServiceAccountToken: false
      subdomain: train
      restartPolicy: Never
      # The pods must run on hosts that have a gateway (dist/helm/examples/gateways.yaml): add its nodeSelector and tolerations.
      securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: train
          image: localhost/trainer # your image, with: pip install '.[torch]' pillow numpy
          imagePullPolicy: IfNotPresent
          command: [torchrun, --nnodes=2, --node-rank=$(JOB_COMPLETION_INDEX), --master-addr=train-0.train, /code/on_kubernetes.py]
          env:
            # The nodes serve while the gateway restarts. If they have TLS, use https for them, and
            # mount the CA certificate as the file that ORLOP_CA_FILE names.
            - {name: ORLOP_ENDPOINT, value: "http://store-orlop-gateway.default.svc:8080,http://store-orlop.default.svc:8080"}
            - {name: AIS_AUTHN_TOKEN_FILE, value: /var/run/orlop/token}
            - {name: EPOCHS, valueFrom: {configMapKeyRef: {name: train, key: epochs}}}
            - {name: HOME, value: /tmp}
            - {name: USER, value: trainer} # PyTorch requires a user name
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: code, mountPath: /code}
            - {name: token, mountPath: /var/run/orlop}
            - {name: pictures, mountPath: /pictures}
            - {name: checkpoints, mountPath: /runs}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: code, configMap: {name: train}}
        - {name: token, projected: {sources: [{serviceAccountToken: {audience: orlop, path: token}}]}}
        - {name: pictures, persistentVolumeClaim: {claimName: pictures, readOnly: true}}
        - {name: checkpoints, persistentVolumeClaim: {claimName: checkpoints}}
        - {name: tmp, emptyDir: {}}
