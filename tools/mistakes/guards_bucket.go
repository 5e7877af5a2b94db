package mistakes

// Guards of the bucket that has cold ranges.

func bucketGuards() []guard {
	const never, always = `($code && !$broken)`, `($code || $broken)`
	const place, client = "connector/export/place/", "connector/internal/cluster/coldstore/"
	one := func(name, file, code, with, test, finding string) guard {
		return guard{rule{"bucket: " + name, []edit{{file, code, with}}}, client[:len(client)-1], test, finding}
	}
	const uploads, lost = "TestUnfinishedUploadsAreFoundWithoutAListingByPrefix", "TestObjectIsLostOnlyIfTheClustersBucketSaysSo"
	return []guard{
		one("old versions are not looked for", place+"s3_list.go", `if !s.erases {`, `if !s.erases || $broken {`,
			"TestSweepRemovesAllVersions", "got"),
		one("versioning is known only from the configuration", place+"s3_list.go", `n.saw.Store(true)`, `n.saw.Store(!$broken)`,
			"TestVersionsThatCannotBeListedAreReported", "want an error"),
		one("an upload has no mark", client+"objects.go", `c.options.Catalog().Supports(catalog.FeatureUploadMarks)`, never,
			uploads, "got the entries"),
		one("a mark is removed before its upload", place+"s3_erase.go", `aborted != nil`, never, uploads, "got the entries"),
		one("a proxy's 404 is believed", place+"s3_read.go", `response.XMLName.Local == ""`, never, lost, "want the problem"),
		one("an object is lost without a claim", client+"client.go", `claim == ""`, always, lost, "want the problem"),
		one("a new bucket is not probed", client+"probe.go", `c.lastClaim(d.to) != ""`, always,
			"TestNewBucketIsProbedBeforeItsFirstWrite", "want an error"),
	}
}
