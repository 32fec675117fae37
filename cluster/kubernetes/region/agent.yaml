apiVersion: v1
kind: Service
metadata:
  name: agent
  namespace: baton
spec:
  clusterIP: None
  selector: {app: baton, role: agent}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: agent
  namespace: baton
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: baton, role: agent}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: agent
  namespace: baton
spec:
  # Steps can start while one agent is replaced or down.
  replicas: 2
  podManagementPolicy: Parallel
  serviceName: agent
  selector:
    matchLabels: {app: baton, role: agent}
  template:
    metadata:
      labels: {app: baton, role: agent}
    spec:
      priorityClassName: baton
      serviceAccountName: agent
      # More than --drain.
      terminationGracePeriodSeconds: 660
      # Kubernetes then reaps the processes that steps leave behind.
      shareProcessNamespace: true
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: baton, role: agent}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        - name: certificates
          image: baton
          # As for coordinators, but the Secret has an archive for each agent of the region.
          command:
            - sh
            - -euc
            - |
              umask 077
              mkdir -p certs
              cmp -s "/certs/$POD.tar" certs/secret.tar || { tar -xf "/certs/$POD.tar" -C certs; cp -f "/certs/$POD.tar" certs/secret.tar; }
          workingDir: /var/lib/baton
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {memory: 64Mi}
          securityContext: &security
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/baton}
            - {name: certificates, mountPath: /certs}
      containers:
        - name: agent
          # Steps run in this container. Give it an image with the tools that they need.
          image: baton
          args:
            - agent
            - --name=$(POD)
            - --region=$(REGION)
            - --observe=0.0.0.0:7080
            - --data-dir=/var/lib/baton/data
            - --certs=/var/lib/baton/certs
            # Steps end with the container. So the agent takes no new ones before it ends, and waits for the others.
            - --drain=10m
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: REGION
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['region']"}}
            - name: BATON_SERVERS
              value: coordinator-east-0.coordinator-east:7001,coordinator-west-0.coordinator-west:7001,coordinator-north-0.coordinator-north:7001
          ports:
            - {name: observe, containerPort: 7080}
          startupProbe:
            httpGet: {path: /livez, port: observe}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /livez, port: observe}
            # A restart ends the steps that run in the container, so this waits a minute.
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: observe}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            # Steps count as well. A container that needs more is ended with all of them.
            limits: {memory: 1Gi}
          securityContext: *security
          volumeMounts:
            - {name: data, mountPath: /var/lib/baton}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 1Gi}}
