# A control plane of Kubernetes, whose node is slow to remove a pod.
needs='kubectl etcd /opt/kubernetes/bin/kube-apiserver'

on_kubectl() { HOME=$T KUBECONFIG=$T/kubeconfig kubectl "$@"; }
start() {
  spawn python3 kubernetes.py /opt/kubernetes/bin
  await test -e started
  replace kubectl
}
manifest() {
  lines 'apiVersion: apps/v1' 'kind: Deployment' 'metadata: {name: shop}' "spec: {replicas: $1, selector: {matchLabels: {app: shop}}," \
    '  template: {metadata: {labels: {app: shop}}, spec: {nodeName: node, containers: [{name: shop, image: shop}]}}}'
}
reset() {
  manifest 0 >stopped.yaml
  manifest 1 | on_kubectl apply --server-side --field-manager=baton -f -
  on_kubectl rollout status deployment/shop
}
params() {
  lines context=admin workload=deployment/shop
  case $template in kubernetes-apply) echo "manifests=$T/stopped.yaml" ;; *) echo replicas=0 ;; esac
}
absent() { echo namespace=no-such; }
hold() { touch hold; }
finish() { rm hold; }
shows_effect() { pods=$(on_kubectl get pods -o name) && [ -z "$pods" ]; }
