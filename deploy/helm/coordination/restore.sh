#!/usr/bin/env bash
# Restores an ensemble of this chart from a backup. See docs/server/kubernetes-operations.md.
# A pod cannot mount volumes from different zones, so the script opens one claim at a time, and the files pass through this machine.
set -euo pipefail
umask 077

usage() {
    cat <<'EOF'
Usage: bash restore.sh NAMESPACE RELEASE COMMAND

  list CLAIM                  Lists the backups on a PersistentVolumeClaim.
  download CLAIM NAME FILE    Copies the backup NAME from the claim to FILE on this machine.
  restore FILE                Stops the members, replaces their data with the backup FILE, and starts them.

The script uses kubectl's current cluster. Set BUSYBOX_IMAGE if the cluster cannot pull busybox:musl.
EOF
}

fail() {
    echo "$*" >&2
    exit 1
}

# Git Bash would rewrite a path in the pod, such as /data, as a Windows path. Local files reach kubectl only through redirections.
kubectl() { MSYS2_ARG_CONV_EXCL='*' command kubectl --namespace "$namespace" "$@"; }
member() { kubectl get statefulset "$name" -o "jsonpath={.spec.template.spec.$1}"; }
close_pod() { kubectl delete pod "$pod" --ignore-not-found; }

# open_pod VOLUME: starts a pod with the members' image and settings, and the volume at /data. The image has no shell, so it adds BusyBox.
open_pod() {
    close_pod
    kubectl create -f - <<EOF
apiVersion: v1
kind: Pod
metadata: { name: "$pod" }
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: 1
  securityContext: $pod_security
  imagePullSecrets: $pull_secrets
  nodeSelector: $node_selector
  tolerations: $tolerations
  initContainers:
    - name: shell
      image: "${BUSYBOX_IMAGE:-busybox:musl}"
      command: [sh, -c, "cp /bin/busybox /work && /work/busybox --install -s /work"]
      securityContext: $container_security
      resources: $resources
      volumeMounts: [{ name: work, mountPath: /work }]
  containers:
    - name: tool
      image: "$image"
      command: [/work/sleep, "86400"]
      env: [{ name: PATH, value: "/opt/coordination:/work" }]
      securityContext: $container_security
      resources: $resources
      volumeMounts: [{ name: work, mountPath: /work }, { name: data, mountPath: /data }]
  volumes: [{ name: work, emptyDir: {} }, { name: data, $1 }]
EOF
    kubectl wait --for=condition=Ready "pod/$pod" --timeout=5m || {
        kubectl describe pod "$pod" >&2
        fail "The pod $pod did not start. Its events above give the reason."
    }
}

open_claim() {
    kubectl get pvc "$1" >/dev/null
    open_pod "persistentVolumeClaim: { claimName: \"$1\" }"
}

# fetch PATH FILE: resumes until the file is complete, because kubectl exec can drop the end of a large output and still exit with 0.
fetch() {
    local size have
    size=$(kubectl exec "$pod" -- stat -c %s "$1")
    : >"$2"
    for _ in {1..20}; do
        have=$(wc -c <"$2")
        if kubectl exec "$pod" -- tail -c "+$((have + 1))" "$1" >>"$2" && [ "$(($(wc -c <"$2")))" = "$size" ]; then
            return
        fi
    done
    fail "Cannot download all of $1. Check the connection to the cluster, and try again."
}

# load FILE NAME OPTION...: copies a file into the pod, and passes it to `coordination restore`, which verifies it.
load() {
    kubectl exec -i "$pod" -- sh -c "cat >/work/$2" <"$1"
    kubectl exec "$pod" -- coordination restore "/work/$2" "${@:3}"
}

list() {
    open_claim "$1"
    kubectl exec "$pod" -- ls -l /data
}

download() {
    [ ! -e "$3" ] || fail "$3 already exists. Delete it, or choose another name."
    open_claim "$1"
    fetch "/data/$2" "$scratch/backup"
    [[ $2 != *.gz ]] || gzip --test <"$scratch/backup"
    mv -- "$scratch/backup" "$3"
    echo "Saved $3. It contains every secret in the tree, so delete it after the restore."
}

restore() {
    local settings replicas data snapshot id
    [ -f "$1" ] || fail "There is no file $1. Download a backup first."

    # After a failed attempt the StatefulSet has no replicas, so the number comes from the members' settings.
    settings=$(kubectl get configmap "$name" -o 'jsonpath={.data.zoo\.cfg}')
    replicas=$(grep -c '^server\.' <<<"$settings")
    data=$(sed -n 's/^dataDir=//p' <<<"$settings" | tail -n 1)
    for ((id = 1; id <= replicas; id++)); do
        kubectl get pvc "data-$name-$id" >/dev/null
    done

    # No server ever starts from this copy, so the members can keep running.
    echo "Trying the backup on a temporary volume."
    advice="The trial failed, so this run has not changed the ensemble."
    open_pod "emptyDir: {}"
    load "$1" backup.snapshot.gz --data-dir /data/trial --skip-running-check >/dev/null

    advice="The restore is incomplete. Run it again before you start any member, because members with their old data could form a quorum."
    kubectl scale statefulset "$name" --replicas=0
    kubectl wait --for=delete pod -l "$selector" --timeout=5m

    open_claim "data-$name-1"
    load "$1" backup.snapshot.gz --data-dir "$data" --overwrite
    snapshot=$(kubectl exec "$pod" -- sh -c 'ls "$0"/version-2/snapshot.*' "$data")
    fetch "$snapshot" "$scratch/restored"
    for ((id = 2; id <= replicas; id++)); do
        open_claim "data-$name-$id"
        load "$scratch/restored" restored.snapshot --join --data-dir "$data" --overwrite
    done

    close_pod
    kubectl scale statefulset "$name" --replicas="$replicas"
    advice="Every claim has the backup, but not all members are ready yet. Check their pods and logs."
    kubectl rollout status statefulset "$name" --timeout=10m
    advice=
    echo "The ensemble is restored, and all members are ready."
}

clean_up() {
    rm -rf "$scratch"
    [ -z "$advice" ] || echo "$advice" >&2
    close_pod
}

case "${3:-${1:-}} $#" in
    "list 4" | "download 6" | "restore 4") ;;
    "--help 1" | "-h 1") usage && exit 0 ;;
    *) usage >&2 && exit 2 ;;
esac

namespace=$1
selector="app.kubernetes.io/instance=$2,app.kubernetes.io/name=coordination"
[ -n "$namespace" ] || fail "The namespace is empty. Name the ensemble's namespace."
name=$(kubectl get statefulset -l "$selector" -o 'jsonpath={.items[*].metadata.name}')
[ -n "$name" ] || fail "The namespace $namespace has no ensemble of the release $2. 'helm list --all-namespaces' shows the releases."

pod=$name-claim
pod_security=$(member securityContext)
pull_secrets=$(member imagePullSecrets)
node_selector=$(member nodeSelector)
tolerations=$(member tolerations)
image=$(member 'containers[0].image')
container_security=$(member 'containers[0].securityContext')
resources=$(member 'containers[0].resources')

advice=
scratch=$(mktemp -d)
trap clean_up EXIT
"${@:3}"
