package catalog

// Features: what each data format allows nodes to write and send.

// Feature is something that nodes may write or send only when all of them can read it. Code checks
// for a feature with Snapshot.Supports, and never compares data formats. The value of a feature is
// its name in messages, and is not stored.
type Feature string

// The features of data format 8.
const (
	FeatureDeletionFiles    Feature = "deletion files" // and manifests with file summaries
	FeatureSplitCompactions Feature = "compactions with several outputs"
)

// formatOfFeature has the data format that introduces each feature. A released row never changes.
var formatOfFeature = map[Feature]int{
	FeatureDeletionFiles:    8,
	FeatureSplitCompactions: 8,
}

// Format returns the data format that introduces f. It panics if f is not a feature.
func (f Feature) Format() int {
	format, ok := formatOfFeature[f]
	if !ok {
		panic("catalog: unknown feature " + string(f))
	}
	return format
}

// Supports reports whether every node of the cluster has f. The format of a catalog only rises.
func (s *Snapshot) Supports(f Feature) bool { return s.Format >= f.Format() }
