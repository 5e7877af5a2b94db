package recovery

// Reports that turn out to be stale, as when the node that was asked does not have the newest catalog.

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"nyala/connector/api"
	"nyala/connector/web"
)

// preview returns the report of a plan that has not been executed.
func (p *recoveryPlan) preview(self string) api.Recovery {
	report := p.Recovery
	if p.stale {
		report.Losses = union(report.Losses, fmt.Sprintf("node %s has an older catalog than %s, so this report may be wrong: "+
			"run the command on %[2]s", self, p.Catalog))
	}
	return report
}

// givenUp lists the tablets that have no replica left, and tells those with a gap apart.
func givenUp(tablets []api.LostTablet) (list []string) {
	for _, t := range tablets {
		if t.Node == "" {
			list = append(list, fmt.Sprint(t.ID, t.Gap))
		}
	}
	return list
}

// reportID returns the value of api.Recovery.Report.
func reportID(tablets []api.LostTablet) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(fmt.Sprint(givenUp(tablets)))))
}

// unforeseen counts the tablets that are worse off than a report has shown.
func unforeseen(shown, actual api.Recovery) (tablets int) {
	gaps := map[string]bool{} // by the id of each tablet that was shown without a replica
	for _, t := range shown.Tablets {
		if t.Node == "" {
			gaps[t.ID] = t.Gap
		}
	}
	for _, t := range actual.Tablets {
		if hadGap, wasShown := gaps[t.ID]; t.Node == "" && (!wasShown || (t.Gap && !hadGap)) {
			tablets++
		}
	}
	return tablets
}

// checkShown rejects a recovery that would give up more tablets than the operator was shown. Nothing
// has changed yet, so the lost nodes could still return.
func (r *Recoverer) checkShown(req *http.Request, p *recoveryPlan) error {
	if shown := req.URL.Query().Get("report"); shown != "" && shown != p.Report && givenUp(p.Tablets) != nil {
		return staleReport("the tablets without a replica have changed since the report, so nothing was changed: run the command again")
	}
	if !p.stale {
		return nil
	}

	newest, err := planMethod.Call(req.Context(), r.Raft, p.Catalog, requestOf(req))
	if err != nil {
		return staleReport("node %s has the newest catalog, but sent no report, so nothing was changed: run the command on %[1]s (%v)",
			p.Catalog, err)
	}
	if n := unforeseen(p.Recovery, newest); n > 0 {
		return staleReport("the newer catalog of node %s has %s without a replica that this report lacks, so nothing was changed: "+
			"run the command on %[1]s", p.Catalog, english.Plural(n, "tablet", ""))
	}
	return nil
}

// checkForeseen is checkShown after the recovery of the catalog, whose log may have had entries that no
// node had applied. The error repeats the report's warnings, because no later one knows from what time
// the catalog may lack commands.
func checkForeseen(shown, actual api.Recovery) error {
	if n := unforeseen(shown, actual); n > 0 {
		return staleReport("the catalog is recovered, and has %s without a replica that the report lacked. No tablet was changed: "+
			"run the command again, and read its new report. These warnings still hold: %s", english.Plural(n, "tablet", ""),
			strings.Join(shown.Losses, "; "))
	}
	return nil
}

func staleReport(format string, args ...any) error {
	return web.Errorf(http.StatusConflict, "stale_report", format, args...)
}

// correctReport replaces what a report foresaw, including its warnings ofTablets, with the plan from the
// recovered catalog. Its other warnings stay, because only it knows from what time the catalog may lack
// commands.
func correctReport(report *api.Recovery, executed api.Recovery, ofTablets []string) {
	hasSameTablets := slices.Equal(report.Tablets, executed.Tablets)
	if hasSameTablets && slices.Equal(report.Records, executed.Records) && report.Backup == executed.Backup {
		return
	}
	report.Losses = slices.DeleteFunc(report.Losses, func(loss string) bool { return slices.Contains(ofTablets, loss) })
	report.Tablets, report.Records = executed.Tablets, executed.Records
	report.Backup, report.Report = executed.Backup, executed.Report
	report.Losses = union(report.Losses, executed.Losses...)
}

// union appends the texts that list does not have.
func union(list []string, texts ...string) []string {
	for _, text := range texts {
		if !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}
