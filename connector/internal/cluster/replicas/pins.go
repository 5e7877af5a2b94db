package replicas

// Keeps idle tablets from holding back the truncation of the node's log.

import (
	"time"

	"nyala/connector/catalog"
)

const (
	pinnedSegmentsMax = 2 // that an idle tablet may keep in the log
	releasesAtOnce    = 8 // each syncs a manifest, and after a start all tablets have an entry
)

// releaseIdlePins makes the idle tablets that pin the oldest segment write their manifests now. One entry is
// enough for a pin, such as that of a new leader or of a read. The tablet would wait up to two minutes by itself,
// and the log would keep everything that the node has ingested meanwhile. The same holds for a large catalog.
func (r *Set) releaseIdlePins() {
	if time.Since(r.pinsChecked) < ReconcileInterval {
		return
	}
	r.pinsChecked = time.Now()
	pins, released := r.Log.Pins(), 0
	for _, pin := range pins {
		if pin.Segment != pins[0].Segment || pin.Bytes <= pinnedSegmentsMax*r.Log.RetireBytes() || released == releasesAtOnce {
			return
		}
		if catalog.TabletID(pin.Group) == catalog.SystemTablet {
			r.catalog.RequestSave()
		} else if tablet := r.Tablet(catalog.TabletID(pin.Group)); tablet != nil && tablet.SaveIfIdle() {
			released++
		}
	}
}
