//go:build external && linux

package containers

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/dustin/go-humanize"

	"nyala/test/internal/rig"
)

const chart = "../../../packaging/helm/nyala"

// startKubernetes starts a control plane on the loopback interface. It creates pods, and runs none.
func startKubernetes(t *testing.T) {
	dir := t.TempDir()
	start := func(command string) {
		args := strings.Fields(strings.ReplaceAll(command, "DIR", dir))
		rig.StartServer(t, args[0], exec.Command(args[0], args[1:]...))
	}
	sh(`cd "$1"; openssl genrsa -out accounts.key 2048; echo test,admin,1,system:masters >tokens.csv
		openssl req -x509 -key accounts.key -subj /CN=test -addext subjectAltName=IP:127.0.0.1 -out server.crt
		kubectl config set-cluster test --server https://127.0.0.1:6443 --certificate-authority server.crt --embed-certs
		kubectl config set-credentials test --token test
		kubectl config set-context test --cluster test --user test --namespace prod
		kubectl config use-context test`, dir)
	start(`etcd --data-dir DIR/etcd`)
	start(`kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1
		--feature-gates PodTopologyLabelsAdmission=true
		--endpoint-reconciler-type none --service-cluster-ip-range 10.96.0.0/24 --token-auth-file DIR/tokens.csv
		--tls-cert-file DIR/server.crt --tls-private-key-file DIR/accounts.key --service-account-issuer test
		--service-account-key-file DIR/accounts.key --service-account-signing-key-file DIR/accounts.key`)
	await(t, "the API server is ready", prints("ok", `kubectl get --raw /readyz`))
	start(`kube-controller-manager --secure-port 0 --leader-elect=false
		--controllers statefulset,deployment,replicaset,serviceaccount,disruption,garbagecollector
		--kubeconfig ` + os.Getenv("KUBECONFIG"))
	sh(`kubectl create namespace prod; kubectl label namespace prod pod-security.kubernetes.io/enforce=restricted`)
	await(t, "the service account exists", prints("serviceaccount/default", `kubectl get serviceaccount default -o name`))
}

type pod struct {
	Metadata struct{ Labels map[string]string }
	Spec     struct {
		Hostname, Subdomain, NodeName string
		SecurityContext               struct{ FSGroup int }
		Containers                    []struct {
			LivenessProbe, ReadinessProbe struct{ HTTPGet struct{ Path, Port string } }

			Args []any
			Env  []struct {
				Name, Value string
				ValueFrom   struct{ FieldRef struct{ FieldPath string } }
			}
			Ports []struct {
				Name          string
				ContainerPort int
			}
			Resources       struct{ Limits struct{ Memory string } }
			SecurityContext struct{ ReadOnlyRootFilesystem bool }
			VolumeMounts    []struct{ Name, MountPath string }
		}
		Volumes []struct {
			Name      string
			Projected struct {
				DefaultMode os.FileMode
				Sources     []map[string]struct {
					Name  string
					Items []struct{ Key, Path string }
				}
			}
		}
	}
}

func get[T any](kind, name string) (out T) {
	rig.Must(0, json.Unmarshal([]byte(sh(`kubectl get $1 $2 -o json`, kind, name)), &out))
	return out
}

// schedule binds a pod to a machine in a zone of its own, unless it has one. It labels the binding,
// which Kubernetes does by itself only since 1.35.
func schedule(name string) pod {
	if get[pod]("pod", name).Spec.NodeName == "" {
		sh(`printf '{"apiVersion": "v1", "kind": "Binding", "target": {"name": "%s"},
			"metadata": {"name": "%s", "labels": {"topology.kubernetes.io/zone": "zone-of-%s"}}}' $1 $1 $1 |
				kubectl create --raw /api/v1/namespaces/prod/pods/$1/binding -f -`, name)
	}
	return get[pod]("pod", name)
}

// prepare is preparePod for a node, which also has a DNS name.
func (s *site) prepare(name string) *container {
	spec := get[pod]("pod", name).Spec
	peers := get[struct{ Spec object }]("service", spec.Subdomain).Spec
	if peers["clusterIP"] != "None" || peers["publishNotReadyAddresses"] != true {
		s.t.Fatalf("pods that are not ready get no DNS name from %v", peers)
	}
	c := s.preparePod(name)
	c.hostname, c.dnsName = spec.Hostname, spec.Hostname+"."+spec.Subdomain+".prod.svc.cluster.local"
	return c
}

// preparePod does a kubelet's work for a pod: it fills the volumes, and describes the container.
func (s *site) preparePod(name string) *container {
	p := schedule(name)
	spec := p.Spec
	k := spec.Containers[0]
	c := &container{pod: name, args: k.Args, memory: int64(rig.Must(humanize.ParseBytes(k.Resources.Limits.Memory)))}
	for _, v := range k.Env {
		if label, ok := strings.CutPrefix(v.ValueFrom.FieldRef.FieldPath, "metadata.labels"); ok {
			v.Value = p.Metadata.Labels[strings.Trim(label, "[']")]
		}
		c.env = append(c.env, v.Name+"="+v.Value)
	}
	c.readOnly = k.SecurityContext.ReadOnlyRootFilesystem
	dir := filepath.Join(s.dir, name)
	for _, v := range spec.Volumes {
		rig.Must(0, os.MkdirAll(filepath.Join(dir, v.Name), 0o755))
		write := func(path string, content []byte) {
			path = filepath.Join(dir, v.Name, path)
			rig.Must(0, os.MkdirAll(filepath.Dir(path), 0o755))
			rig.Must(0, os.WriteFile(path, content, v.Projected.DefaultMode))
		}
		for _, sources := range v.Projected.Sources {
			for kind, source := range sources {
				data := get[struct{ Data map[string]string }](strings.ToLower(kind), source.Name).Data
				for _, item := range source.Items {
					write(item.Path, rig.Must(base64.StdEncoding.DecodeString(data[item.Key])))
				}
				if kind == "configMap" {
					write("nyala.yaml", []byte(data["nyala.yaml"]))
				}
			}
		}
	}
	sh(`chgrp -R $2 "$1"; chmod g+rwxs "$1"/*`, dir, strconv.Itoa(spec.SecurityContext.FSGroup))
	for _, m := range k.VolumeMounts {
		c.bind(filepath.Join(dir, m.Name), m.MountPath, "rw")
	}
	return c
}

// awaitProbes waits until a pod passes its probes, which use neither TLS nor a token.
func (s *site) awaitProbes(c *container) {
	s.t.Helper()
	k, ports := get[pod]("pod", c.pod).Spec.Containers[0], map[string]int{}
	for _, p := range k.Ports {
		ports[p.Name] = p.ContainerPort
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for _, probe := range []struct{ Path, Port string }{k.LivenessProbe.HTTPGet, k.ReadinessProbe.HTTPGet} {
		await(s.t, c.hostname+" passes "+probe.Path, func() error {
			res, err := client.Get(fmt.Sprintf("http://%s:%d%s", c.address, ports[probe.Port], probe.Path))
			if err == nil && res.Body.Close() == nil && res.StatusCode != http.StatusOK {
				err = fmt.Errorf("got %s", res.Status)
			}
			return err
		})
	}
}

func TestChartFormsAClusterAndGrows(t *testing.T) {
	startKubernetes(t)
	if _, err := try(`kubectl run unrestricted --image none`); !strings.Contains(fmt.Sprint(err), "violates PodSecurity") {
		t.Fatalf("the policy is not enforced: %v", err)
	}
	s := newSite(t)
	sh(`sed -n '/^kafka:/,$p' ../../../packaging/container/nyala.yaml >"$1/config.yaml"`, s.dir)
	notes := sh(`helm install db $1 --set image=nyala:test --set-file config="$2/config.yaml"`, chart, s.dir)
	awaitPods := func(names string) {
		await(t, "the pods are admitted", prints(names, `kubectl get pods -o 'jsonpath={.items[*].metadata.name}'`))
	}
	awaitPods("db-0 db-1 db-2")
	await(t, "the budget covers them", prints("2 of 3",
		`kubectl get pdb db -o 'jsonpath={.status.desiredHealthy} of {.status.expectedPods}'`))
	_, commands, _ := strings.Cut(notes, "and keep it:\n\n")
	commands, _, _ = strings.Cut(commands, "\n\n")
	s.token = regexp.MustCompile(`nyala_\w{64}`).FindString(sh(`cd "$1"; exec 2>&1; `+commands, s.dir))
	for i := range 3 {
		s.all = append(s.all, s.prepare(fmt.Sprint("db-", i)))
	}
	for i, c := range s.all {
		s.start(c, 41+i)
	}
	for _, c := range s.all {
		s.awaitProbes(c)
	}
	s.ingest("the cluster forms")
	s.wantConfined(s.all[0], 3072)
	if _, err := try(`nyala status --server http://$1:7481`, s.all[0].address); !strings.Contains(fmt.Sprint(err), "https") {
		t.Errorf("without TLS: got %v", err)
	}
	files := sh(`echo $3 | runc --root "$1" exec $2 nyala debug bundle --token-file /dev/stdin --cpu 1s --to - | tar tz`,
		s.dir+"/runc", s.id(s.all[1]), s.token)
	if strings.Count(files, "cpu.pprof") != 3 || strings.Contains(files, "missing") {
		t.Errorf("the bundle has:\n%s", files)
	}

	// The steps of docs/operate/containers.md for a fourth node. The others only get new files.
	const template = `kubectl get statefulset db -o 'jsonpath={.spec.template}'`
	before := sh(template)
	_, commands, _ = strings.Cut(string(rig.Must(os.ReadFile("../../../docs/operate/containers.md"))), "### Add a node\n")
	sh(`ln -s "$(realpath ../../../packaging)" "$1"; cd "$1"`+strings.Split(commands, "```")[1], s.dir)
	rig.Must(0, prints(before, template)())
	for _, c := range s.all {
		s.prepare(c.hostname)
	}
	awaitPods("db-0 db-1 db-2 db-3")
	s.all = append(s.all, s.prepare("db-3"))
	s.start(s.all[3], 54)
	s.awaitProbes(s.all[3])
	s.ingest("four nodes are healthy")
	nodes := rig.Must(s.exec(s.all[1], "nyala", "node", "list"))
	if strings.Count(nodes, "zone-of-db-") != 4 {
		t.Errorf("want the zones as racks:\n%s", nodes)
	}

	// A rolling restart changes each address.
	for i := 2; i >= 0; i-- {
		s.stop(s.all[i])
		s.all[i] = s.prepare(s.all[i].hostname)
		s.start(s.all[i], 51+i)
		s.awaitProbes(s.all[i])
	}
	s.ingest("the nodes have moved")
	s.checkChartGateway()

	// The other branches of the templates.
	sh(`helm template open $1 --set image=nyala:test,nodes=1,access.enabled=false,antiAffinity=preferred,storage.className=fast \
		--set zoneSpread=required,racks.open-0=a \
		--set 'sql.enabled=true,sql.image=sql,sql.replicas=0,sql.args={--timeout=1m},sql.podAnnotations.a=b,sql.nodeSelector.a=b' \
		--set 'imagePullSecrets={pull},serviceAccountName=default,podAnnotations.a=b,nodeSelector.a=b,tolerations[0].operator=Exists' \
		--set 'env[0].name=A,volumes[0].name=a,volumes[0].secret.secretName=a,volumeMounts[0].name=a,volumeMounts[0].mountPath=/a' |
		kubectl apply --validate=strict -f -`, chart)
	awaitPods("db-0 db-1 db-2 db-3 open-0")
	sh(`kubectl get configmap open -o 'jsonpath={.data.nyala\.yaml}' >"$1"; nyala config check "$1"
		grep 'rack: "a"' "$1"`, s.dir+"/open.yaml")
}

func TestChartUpgradesKeepTheQuorum(t *testing.T) {
	startKubernetes(t)
	dir := t.TempDir()
	sh(`grep '^volume.*kafka-token' ../../../docs/ingest/kafka-login.md >"$1/values.yaml"; ln -s "$(realpath ../../../packaging)" "$1"
		echo '{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "grows"}, "provisioner": "none",
			"allowVolumeExpansion": true}' | kubectl apply -f -
		helm install db $2 --set image=nyala:1,storage.className=grows --values "$1/values.yaml"`, dir, chart)
	await(t, "the pods have a token", prints("kafka kafka kafka", `kubectl get pods -o 'jsonpath={..serviceAccountToken.audience}'`))
	setReady := func(pod, status string) {
		sh(`kubectl patch pod $1 --subresource status -p '{"status": {"conditions": [{"type": "Ready", "status": "'$2'"}]}}'`, pod, status)
	}
	upgrade := func(values, want string) {
		t.Helper()
		_, err := try(`helm upgrade db $1 --reuse-values --set "$2"`, chart, values)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", values, err, want)
		}
	}
	upgrade("cluster.repair_after=6m", "<nil>") // no pod is ready
	setReady("db-1", "True")
	setReady("db-2", "True")
	upgrade("nodes=4,pods=3", "<nil>") // restarts no pod
	upgrade("image=nyala:2", "db-0 is not ready")
	upgrade("image=nyala:2,updateStrategy=OnDelete", "<nil>")
	upgrade("updateStrategy=RollingUpdate", "db-0 is not ready")
	setReady("db-0", "True")
	upgrade("image=nyala:1,updateStrategy=RollingUpdate", "<nil>")
	setReady("db-2", "False") // as after a wrong configuration
	upgrade("nodes=3,cluster.repair_after=7m", "<nil>")

	upgrade("storage.size=200Gi", "--cascade=orphan")
	const uids = `kubectl get pods -o 'jsonpath={.items[*].metadata.uid}'`
	before := sh(uids)
	sh(`for i in 0 1 2; do kubectl patch pvc data-db-$i --subresource status -p '{"status": {"phase": "Bound"}}'; done`)
	_, commands, _ := strings.Cut(string(rig.Must(os.ReadFile("../../../docs/operate/containers.md"))), "### Enlarge the volumes\n")
	sh(`cd "$1"`+strings.Split(commands, "```")[1], dir)
	await(t, "the pods are adopted", prints("db db db", `kubectl get pods -o 'jsonpath={.items[*].metadata.ownerReferences[0].name}'`))
	await(t, "they are the same", prints(before, uids))
}

func TestChartRejectsWrongValues(t *testing.T) {
	for values, want := range map[string]string{
		"image=":               "image is missing",
		"replicas=3":           "'replicas' not allowed",
		"config=nyala.yaml":    "--set-file",
		"config=cluster: x":    "the chart writes it",
		"racks.n1=a":           "the name of a pod",
		"pods=4":               "pods cannot exceed nodes",
		"cluster.replicas=5":   "cannot exceed nodes",
		"access.tlsSecret=tls": "no effect",

		"sql.enabled=true":                          "sql.image is missing",
		"sql.memory=1Gi":                            "'memory' not allowed",
		"sql.enabled=true,sql.tlsSecret=db-tls":     "the nodes' secret",
		"sql.enabled=true,sql.args={--memory=8GiB}": "use sql.concurrency and sql.memoryMiB",
	} {
		_, err := try(`helm template db $1 --set image=nyala:test,access.enabled=false --set "$2"`, chart, values)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", values, err, want)
		}
	}
	if _, err := try(`helm template my.db $1 --set image=nyala:test`, chart); !strings.Contains(fmt.Sprint(err), "part of host names") {
		t.Errorf("a release with a dot: got %v", err)
	}
}
