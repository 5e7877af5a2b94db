package catalog

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"nyala/store/vfs"
)

// During a rolling upgrade, the nodes of the last release reject a kind of job that they do not know. If
// the upgraded nodes accepted it, the replicas of the catalog would differ from then on.
func TestNewKindsOfJobsWaitForTheirFormat(t *testing.T) {
	// The kinds that the release with RollingFormat knows. Add others only when that format is raised.
	released := strings.Fields("rebuild restore delete purge cleanup replay backup export clear expire pause gaps write offload sweep")
	for _, kind := range append(JobKinds(), "unknown") {
		r := newReplica(t, vfs.NewMem())
		r.initialise(3)
		r.want(Done, RaiseFormat{RollingFormat})
		r.propose(BeginJob{Job{JobRun: JobRun{ID: "j", Node: r.Snapshot().Nodes[0].Member(), At: 1}, Kind: kind}})
		if _, begun := r.Snapshot().Job("j"); begun != slices.Contains(released, string(kind)) {
			t.Errorf("a job of kind %s has begun in format %d: %t. BeginJob must reject a new kind until the catalog supports its Feature",
				kind, RollingFormat, begun)
		}
	}
}

func TestJobKindsListsEachConstant(t *testing.T) {
	source, err := os.ReadFile("apply_jobs.go")
	if err != nil {
		t.Fatal(err)
	}
	var declared []JobKind
	for _, m := range regexp.MustCompile(`JobKind = "(\w+)"`).FindAllSubmatch(source, -1) {
		declared = append(declared, JobKind(m[1]))
	}
	if !slices.Equal(declared, JobKinds()) {
		t.Errorf("JobKinds returns %q, but the constants are %q", JobKinds(), declared)
	}
}
